// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>
/// The shell script that starts a program in a running task. It waits until the agent has added it to the cgroup of the task. Then it
/// changes to the working directory and replaces itself with the program.
/// </summary>
/// <remarks>Descriptor 9 is a pipe from the agent. If the agent closes it without the line "go", nothing is started. Descriptor 8 is the
/// task's own directory, if the user of the program cannot enter the directories above it.</remarks>
internal static class ExecScript
{
    public const int GoDescriptor = 9;

    private const string Text = """
        read -r SWARM_SUPERVISOR_WORD <&9 || exit 125
        exec 9<&-
        cd "$1" || exit 126
        [ "$1" != /proc/self/fd/8 ] || cd -P .
        exec 8<&-
        shift
        exec "$@"
        """;

    public static List<string> Arguments(string workingDirectory, ProcessPlan plan) =>
        [SupervisorScript.Shell, "-c", SupervisorScript.FirstLine(plan) + Text, "swarm-exec", workingDirectory, plan.Program, .. plan.Arguments];
}
