// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>
/// A task's running <c>sleep</c> process, identified by the task ID in its environment. Tests compare these processes with the manager's
/// state.
/// </summary>
public sealed record TaskProcess(int Pid, string TaskId, string TaskDirectory)
{
    /// <summary>Finds the task processes of all nodes whose state is stored under a directory.</summary>
    public static List<TaskProcess> AllUnder(string directory, string program = "sleep")
    {
        var found = new List<TaskProcess>();
        foreach (string folder in Directory.EnumerateDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(folder), out int pid))
            {
                continue;
            }

            try
            {
                if (File.ReadAllText($"{folder}/comm").Trim() != program[..Math.Min(program.Length, 15)])
                {
                    continue;
                }

                string[] environment = File.ReadAllText($"{folder}/environ").Split('\0');
                if (Value(environment, "SWARM_TASK_DIR") is { } task && task.StartsWith(directory + "/", StringComparison.Ordinal))
                {
                    found.Add(new TaskProcess(pid, Value(environment, "SWARM_TASK_ID") ?? "", task));
                }
            }
            catch (IOException)
            {
                // The process has already exited.
            }
            catch (UnauthorizedAccessException)
            {
                // The process belongs to another user or has already exited.
            }
        }

        return found;
    }

    /// <summary>Kills the task processes under a directory, such as those orphaned by a node that was killed and never restarted.</summary>
    public static void KillAllUnder(string directory, string program = "sleep")
    {
        foreach (TaskProcess left in AllUnder(directory, program))
        {
            try
            {
                using var process = System.Diagnostics.Process.GetProcessById(left.Pid);
                process.Kill();
            }
            catch (ArgumentException)
            {
                // The process has already exited.
            }
        }
    }

    private static string? Value(IEnumerable<string> environment, string name) =>
        environment.FirstOrDefault(e => e.StartsWith(name + "=", StringComparison.Ordinal))?[(name.Length + 1)..];
}
