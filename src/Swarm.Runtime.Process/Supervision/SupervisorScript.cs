// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>
/// The task supervisor: a POSIX shell script that runs in a new session, starts the command, waits for it and writes its exit code to a
/// file. Because the command is the supervisor's child, both the command and its exit code survive an agent crash.
/// </summary>
/// <remarks>
/// <para>File descriptors: 0 is a pipe from the agent; 1 and 2 are the output files; 5 is the command's stdin, which 4 holds open for a
/// sandbox; 6 is the <see cref="CapturedProgram"/> event pipe; 8 is the work directory, if the task's user cannot traverse its parents; and
/// 9 is the report file. The supervisor reports "pid N" and later "exit N", where N is 128 plus the signal number if the command was
/// killed.</para>
/// <para>The supervisor starts the command only after reading the line "go", which the agent sends once it has added the supervisor to the
/// cgroup and persisted its identity. If the agent crashes first, the pipe closes and the supervisor exits, so no command ever runs
/// untracked.</para>
/// <para>The supervisor installs no-op handlers so that signals sent to the whole session terminate only the command. It cannot simply
/// ignore the signals, because the command would inherit that disposition.</para>
/// <para>Shell messages such as "Terminated" go to /dev/null to keep them out of the task's log. An inner shell restores stderr for the
/// command, because a redirection in the outer shell would stay in effect while it waits.</para>
/// </remarks>
internal static class SupervisorScript
{
    public const string Shell = "/bin/sh";
    public const int ReportDescriptor = 9;
    public const int WorkDescriptor = 8;
    public const int EventsDescriptor = 6;
    public const int InputDescriptor = 5;
    public const int InputWriterDescriptor = 4;

    /// <summary>The path to the work directory when it is passed as a file descriptor.</summary>
    public const string WorkDescriptorPath = "/proc/self/fd/8";

    // A pipe's buffer is lost when its last descriptor closes, so the supervisor lingers until an agent saves the output and kills it.
    private const string AwaitAgent = "\nexec 6>&-; while kill -STOP $$; do :; done";

    // The command inherits the shell's environment, so the script's variable is named to avoid overwriting one of the task's.
    private static readonly string Text = """
        trap : HUP INT QUIT USR1 USR2 PIPE ALRM TERM
        cd /
        read -r SWARM_SUPERVISOR_WORD || exit 125
        [ "$SWARM_SUPERVISOR_WORD" = go ] || exit 125
        exec <&5 5<&- 7>&2 2>/dev/null
        /bin/sh -c 'echo "pid $$" >&9; echo >&6; exec 4>&- 6>&- 9>&- 2>&7 7>&-; cd "$1" || exit 126
            [ "$1" != /proc/self/fd/8 ] || cd -P .; exec 8>&-; shift; exec "$@"' swarm-task "$@"
        echo "exit $?" >&9
        """.ReplaceLineEndings("\n");

    /// <summary>The line that the supervisor waits for.</summary>
    public static ReadOnlySpan<byte> Go => "go\n"u8;

    /// <summary>
    /// Gets the script prologue. For per-service users, it sets a umask that keeps new files private, even in shared directories such as
    /// /tmp.
    /// </summary>
    public static string FirstLine(ProcessPlan plan) => plan.User is { IsService: true } ? "umask 007\n" : "";

    public static List<string> Arguments(string workingDirectory, ProcessPlan plan, bool isCaptured)
    {
        string script = FirstLine(plan) + Text + (isCaptured ? AwaitAgent : "");
        return [Shell, "-c", script, "swarm-supervisor", workingDirectory, plan.Program, .. plan.Arguments];
    }
}
