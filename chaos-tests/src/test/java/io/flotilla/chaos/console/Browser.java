package io.flotilla.chaos.console;

import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeDriverService;
import org.openqa.selenium.chrome.ChromeOptions;
import org.openqa.selenium.logging.LogEntry;
import org.openqa.selenium.logging.LogType;

/** A headless Chromium from the PATH with one tab. Nothing is downloaded. */
final class Browser implements AutoCloseable {
  static final String MISSING = "install chromium and chromium-driver";

  private final ChromeDriver driver;

  Browser(Path profileDirectory) {
    ChromeOptions options = new ChromeOptions();
    options.setBinary(find("chromium").orElseThrow(() -> new IllegalStateException(MISSING)));
    // The sandbox is not available to root, and a container's shared memory is too small.
    options.addArguments("--headless", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu");
    options.addArguments("--hide-scrollbars", "--user-data-dir=" + profileDirectory);
    options.setCapability(ChromeOptions.LOGGING_PREFS, Map.of(LogType.BROWSER, "WARNING"));
    ChromeDriverService service =
        new ChromeDriverService.Builder()
            .usingDriverExecutable(
                find("chromedriver").orElseThrow(() -> new IllegalStateException(MISSING)))
            .usingPort(TestPorts.one())
            .withTimeout(TestTimeouts.WAIT)
            .build();
    driver = new ChromeDriver(service, options);
    driver.manage().timeouts().scriptTimeout(TestTimeouts.WAIT);
    resize(1280, 900);
  }

  static boolean isInstalled() {
    return find("chromium").isPresent() && find("chromedriver").isPresent();
  }

  private static Optional<File> find(String program) {
    return Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
        .map(directory -> new File(directory, program))
        .filter(File::canExecute)
        .findFirst();
  }

  void open(String url) {
    driver.get(url);
  }

  /** Opens a console without a token, whatever this tab has stored. */
  void openLoggedOut(String url) {
    open(URI.create(url).resolve("health/live").toString());
    Object unused = script("sessionStorage.clear()");
    open(url);
  }

  /** Types a token into the form, once the page shows it. */
  void enterToken(String token) {
    awaitTrue("document.activeElement.id === 'token' && !document.querySelector('#login').hidden");
    type(token, Keys.ENTER);
  }

  /** Opens a console with the cluster's token, and waits until it is drawn. */
  void logIn(String url) {
    openLoggedOut(url);
    enterToken(ZonedCluster.TOKEN);
    awaitElement("#plots canvas");
  }

  /** Sends keys to the element that has the focus. */
  void type(CharSequence... keys) {
    driver.switchTo().activeElement().sendKeys(keys);
  }

  void click(String selector) {
    driver.findElement(By.cssSelector(selector)).click();
  }

  void resize(int width, int height) {
    driver.executeCdpCommand(
        "Emulation.setDeviceMetricsOverride",
        Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", false));
  }

  /** Makes the requests fail whose URL matches one of these patterns, and no others. */
  void block(String... patterns) {
    driver.executeCdpCommand("Network.enable", Map.of());
    driver.executeCdpCommand("Network.setBlockedURLs", Map.of("urls", List.of(patterns)));
  }

  /** Sets the system's color scheme, {@code light} or {@code dark}. */
  void prefer(String colorScheme) {
    driver.executeCdpCommand(
        "Emulation.setEmulatedMedia",
        Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", colorScheme))));
  }

  @Nullable Object script(String script, Object... arguments) {
    return driver.executeScript(script, arguments);
  }

  /** Returns the rendered text of each visible element that matches, with single spaces. */
  List<String> texts(String selector) {
    Object texts =
        script(
            """
            return [...document.querySelectorAll(arguments[0])]
              .filter(element => element.checkVisibility())
              .map(element => element.innerText.replace(/\\s+/g, ' ').trim())
            """,
            selector);
    return ((List<?>) Objects.requireNonNull(texts)).stream().map(String::valueOf).toList();
  }

  String text(String selector) {
    return String.join("\n", texts(selector));
  }

  /** Waits in the page until a JavaScript expression is true, and returns the page's age then. */
  Duration awaitTrue(String condition) {
    Object millis =
        driver.executeAsyncScript(
            """
            const done = arguments[0];
            const check = () => (%s) ? done(performance.now()) : setTimeout(check, 10);
            check();
            """
                .formatted(condition));
    return Duration.ofMillis(((Number) Objects.requireNonNull(millis)).longValue());
  }

  void awaitElement(String selector) {
    await(selector).atMost(TestTimeouts.WAIT).until(() -> !texts(selector).isEmpty());
  }

  /** Returns the warnings and errors since the last call, except those of failed requests. */
  List<String> errors() {
    return driver.manage().logs().get(LogType.BROWSER).getAll().stream()
        .map(LogEntry::getMessage)
        .filter(line -> !line.matches(".*/console/(state|history)\\?.* Failed to load resource.*"))
        .filter(line -> !line.contains("/favicon.ico")) // Requested for the health check's page.
        .toList();
  }

  /** Writes a PNG image of the whole page, at this width. */
  void screenshot(Path file, int width) throws IOException {
    resize(width, 600);
    Object height =
        driver.executeAsyncScript(
            "requestAnimationFrame(() => setTimeout(() => arguments[0](document.body.scrollHeight)))");
    resize(width, ((Number) Objects.requireNonNull(height)).intValue());
    Object png = driver.executeCdpCommand("Page.captureScreenshot", Map.of()).get("data");
    Files.write(file, Base64.getDecoder().decode(String.valueOf(png)));
  }

  @Override
  public void close() {
    driver.quit();
  }
}
