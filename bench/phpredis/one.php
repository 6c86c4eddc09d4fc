<?php
/*
 * Runs one test of the phpredis RedisCluster class in its own process, so that a crash does not abort the other tests. Without an
 * argument, lists the test names. bench/phpredis/run copies this file into the suite's directory.
 *
 * Prints PASSED, SKIPPED, or FAILED followed by the reasons, one per line.
 */
define('PHPREDIS_TESTRUN', true);
foreach (['TestSuite', 'RedisTest', 'RedisClusterTest'] as $file) {
    require_once(dirname($_SERVER['PHP_SELF']) . "/$file.php");
}

if ($argc < 2) {
    foreach ((new ReflectionClass('Redis_Cluster_Test'))->getMethods(ReflectionMethod::IS_PUBLIC) as $method) {
        if (strpos($method->name, 'test') === 0) {
            echo $method->name, "\n";
        }
    }
    exit(0);
}

/* Exposes the suite's list of errors, which is not public. */
class One extends Redis_Cluster_Test {
    public static function reasons() {
        return self::$errors;
    }
}

$name = $argv[1];
try {
    $test = new One('127.0.0.1', 0, null);
    $test->setUp();
    $test->$name();
    $reasons = One::reasons();
} catch (TestSkippedException $skipped) {
    echo "SKIPPED\n";
    exit(0);
} catch (Throwable $thrown) {
    $reasons = array_merge(One::reasons(), [get_class($thrown) . ': ' . $thrown->getMessage() . ' at line ' . $thrown->getLine()]);
}
echo $reasons ? 'FAILED' : 'PASSED', "\n";
foreach ($reasons as $reason) {
    echo '  ', preg_replace('/\s+/', ' ', trim(str_replace(__DIR__ . '/', '', $reason))), "\n";
}
