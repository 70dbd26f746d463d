// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>
/// The supervisor of a task: a POSIX shell script in its own session. It starts the command, waits for it, and writes its exit code to a
/// file. The parent of the command is the supervisor and not the agent. So the command continues after a crash of the agent, and its exit
/// code is not lost.
/// </summary>
/// <remarks>
/// <para>Descriptors: 0 is a pipe from the agent. 1 and 2 are the output files. 9 is the report file. The supervisor writes "pid N" and
/// later "exit N" to this file. If a signal ended the command, N is 128 plus the signal number. 8 is the task's own directory, if the task's
/// user cannot enter the directories above it. 5 is the command's input, and 4 keeps that input open for a sandbox. 6 is the event pipe
/// of a <see cref="CapturedProgram"/>.</para>
/// <para>The supervisor waits for the line "go" before it starts the command. Before the agent sends this line, it adds the supervisor to
/// its cgroup and stores its identity. If the agent crashes earlier, the pipe closes and the supervisor exits. So every running command is
/// known to an agent.</para>
/// <para>Signals to the whole session end only the command. The supervisor uses empty signal handlers to survive. It does not ignore the
/// signals, because the command would inherit this.</para>
/// <para>Messages of the shell itself, for example "Terminated", go to /dev/null. So the log contains only the output of the task. The
/// inner shell opens the error output again for the command, because a shell keeps its own redirections while it waits.</para>
/// </remarks>
internal static class SupervisorScript
{
    public const string Shell = "/bin/sh";
    public const int ReportDescriptor = 9;
    public const int WorkDescriptor = 8;
    public const int EventsDescriptor = 6;
    public const int InputDescriptor = 5;
    public const int InputWriterDescriptor = 4;

    /// <summary>The working directory of a task that gets its directory as a descriptor.</summary>
    public const string WorkByDescriptor = "/proc/self/fd/8";

    // A pipe loses its content with its last descriptor, so the supervisor stays until an agent has saved the output and kills it.
    private const string AwaitAgent = "\nexec 6>&-; while kill -STOP $$; do :; done";

    // The shell passes its environment variables to the command. So this variable has a name that no task uses.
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
    /// Gets the first line of a script. New files of a service's user are closed to other users, also in /tmp and in other shared directories.
    /// </summary>
    public static string FirstLine(ProcessPlan plan) => plan.User is { IsService: true } ? "umask 007\n" : "";

    public static List<string> Arguments(string workingDirectory, ProcessPlan plan, bool isCaptured)
    {
        string script = FirstLine(plan) + Text + (isCaptured ? AwaitAgent : "");
        return [Shell, "-c", script, "swarm-supervisor", workingDirectory, plan.Program, .. plan.Arguments];
    }
}
