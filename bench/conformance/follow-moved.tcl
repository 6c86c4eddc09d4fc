# Runs Redis's test suite with a client that follows MOVED, so that the suite can test a cluster with several shards.
#
#   tclsh follow-moved.tcl ARGUMENTS...      in the suite's directory; the arguments are those of tests/test_helper.tcl
#
# The suite is not modified: its files are sourced as they are, and once its client is loaded, the client's dispatch procedure is
# wrapped. The wrapper adds only what a cluster client does:
# - after a MOVED reply, it resends the command to the named node, over an additional connection of the same client;
# - a client in raw mode reads the rest of a reply from the connection that delivered the first line;
# - FLUSHALL, FLUSHDB, FUNCTION FLUSH, CONFIG SET and HELLO go to every shard leader; DBSIZE is summed and KEYS is concatenated.
# Deferred clients and transactions stay on the node that they are connected to. Tests that use them with keys of other shards fail
# here, which does not indicate a server bug.

namespace eval follow {
    variable driver [file normalize [info script]]
    # id,host:port -> the additional connection of client id to that address
    variable links
    array set links {}
    # ids of the additional connections, whose commands are not redirected
    variable own
    array set own {}
    # id -> its protocol version
    variable protocol
    array set protocol {}
    # id -> the additional connection, if any, that delivers the raw reply to its last command
    variable raw
    array set raw {}
}

# Returns the addresses of the shard leaders, as reported by this client's node.
proc ::follow::leaders {id} {
    set leaders {}
    foreach range [::redis::__dispatch_here__ $id cluster slots] {
        lassign [lindex $range 2] host port
        if {[lsearch -exact $leaders $host:$port] < 0} {
            lappend leaders $host:$port
        }
    }
    return $leaders
}

proc ::follow::link {id address} {
    variable links
    variable own
    variable protocol
    if {![info exists links($id,$address)]} {
        set colon [string last : $address]
        set host [string range $address 0 $colon-1]
        set port [string range $address $colon+1 end]
        set link [redis $host $port 0 $::tls]
        regexp {(\d+)$} $link _ number
        set own($number) 1
        set links($id,$address) $link
        if {[info exists protocol($id)]} {
            $link hello $protocol($id)
        }
    }
    $links($id,$address) readraw $::redis::readraw($id)
    return $links($id,$address)
}

proc ::follow::close {id} {
    variable links
    variable protocol
    foreach {key link} [array get links $id,*] {
        catch {$link close}
        unset links($key)
    }
    unset -nocomplain protocol($id)
    variable raw
    unset -nocomplain raw($id)
}

# Dispatches a command or a read for a client in raw mode.
proc ::follow::dispatch_raw {id method arguments} {
    variable raw
    if {[info commands ::redis::__method__$method] ne {}} {
        if {$method in {read rawread} && [info exists raw($id)]} {
            return [$raw($id) $method {*}$arguments]
        }
        return [::redis::__dispatch_here__ $id $method {*}$arguments]
    }
    unset -nocomplain raw($id)
    set line [::redis::__dispatch_here__ $id $method {*}$arguments]
    if {[regexp {^-MOVED \d+ (\S+:\d+)} $line _ address]} {
        set raw($id) [link $id $address]
        return [$raw($id) $method {*}$arguments]
    }
    return $line
}

# Sends the command to the other leaders and returns their replies.
proc ::follow::others {id method arguments} {
    lassign $::redis::addr($id) host port
    set replies {}
    foreach address [leaders $id] {
        if {$address ne "$host:$port"} {
            lappend replies [[link $id $address] $method {*}$arguments]
        }
    }
    return $replies
}

proc ::follow::dispatch {id method arguments} {
    variable own
    variable protocol
    set name [string tolower $method]
    if {$name eq {close}} {
        close $id
    }
    if {[info exists own($id)] || ![info exists ::redis::deferred($id)] || $::redis::deferred($id) || !$::redis::blocking($id)} {
        return [::redis::__dispatch_here__ $id $method {*}$arguments]
    }
    if {$::redis::readraw($id)} {
        return [dispatch_raw $id $method $arguments]
    }
    # Client methods that are not commands, such as a read after a direct write to the socket, use the client's own connection.
    if {[info commands ::redis::__method__$method] ne {}} {
        return [::redis::__dispatch_here__ $id $method {*}$arguments]
    }
    if {[catch {::redis::__dispatch_here__ $id $method {*}$arguments} reply]} {
        if {[regexp {^MOVED \d+ (\S+:\d+)$} $reply _ address]} {
            return [[link $id $address] $method {*}$arguments]
        }
        return -code error $reply
    }
    set word [string tolower [lindex $arguments 0]]
    if {$reply ne {QUEUED}} {
        if {$name eq {hello} && $arguments ne {}} {
            set protocol($id) [lindex $arguments 0]
        }
        if {$name in {flushall flushdb hello} || ($name eq {function} && $word eq {flush}) || ($name eq {config} && $word eq {set})} {
            others $id $method $arguments
        } elseif {$name eq {dbsize}} {
            set reply [tcl::mathop::+ $reply {*}[others $id $method $arguments]]
        } elseif {$name eq {keys}} {
            set reply [concat $reply {*}[others $id $method $arguments]]
        }
    }
    return $reply
}

rename source ::follow::source_here
proc source {args} {
    set result [uplevel 1 [list ::follow::source_here {*}$args]]
    if {[lindex $args end] eq {tests/support/redis.tcl}} {
        rename ::redis::__dispatch__ ::redis::__dispatch_here__
        proc ::redis::__dispatch__ {id method args} {
            if {[catch {::follow::dispatch $id $method $args} reply]} {
                return -code error $reply
            }
            return $reply
        }
        # The suite starts its test clients by running its own script name, which must be this file.
        info script $::follow::driver
    }
    return $result
}

uplevel #0 [list ::follow::source_here tests/test_helper.tcl]
