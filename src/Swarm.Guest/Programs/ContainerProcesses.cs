// SPDX-License-Identifier: Apache-2.0
using System.Text;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Finds and signals processes through the container's own /proc.</summary>
internal static class ContainerProcesses
{
    private const int MaxEnvironmentBytes = 1 << 20;

    /// <summary>Kills a process's descendants, and returns their pids, including those of zombies.</summary>
    public static HashSet<int> KillDescendants(int root)
    {
        HashSet<int> tree = FindTrees([root], List());
        tree.Remove(root);
        foreach (int pid in tree)
        {
            _ = kill(pid, SIGKILL);
        }

        return tree;
    }

    /// <summary>Lists a process's descendants, normally parents first.</summary>
    public static List<int> ListDescendants(int root)
    {
        List<(int Pid, int Parent, int Session)> all = List();
        HashSet<int> tree = FindTrees([root], all);
        return all.ConvertAll(static process => process.Pid).FindAll(pid => pid != root && tree.Contains(pid));
    }

    public static List<int> ListPids() => List().ConvertAll(static process => process.Pid);

    /// <summary>Returns whether none of a process's threads can run.</summary>
    public static bool IsStopped(int pid)
    {
        using Descriptor? threads = Descriptor.Open(AT_FDCWD, ToNative($"/proc/{pid}/task"), O_DIRECTORY);
        foreach (byte[] name in threads is null ? [] : TreeWalker.ReadNames(threads))
        {
            string status = Descriptor.ReadText($"/proc/{pid}/task/{Encoding.UTF8.GetString(name.AsSpan(..^1))}/stat", maxBytes: 256);
            if (status.AsSpan(status.LastIndexOf(')') + 1) is [' ', not ('T' or 't' or 'Z' or 'X'), ..])
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Finds the user who may look at a program's open files. Returns null for the guest's own processes.</summary>
    public static Account? FindOwner(int pid)
    {
        string[] lines = Descriptor.ReadText($"/proc/{pid}/status").Split('\n');
        uint? user = FindId("Uid:");
        return user is not (null or Account.GuestId) && FindId("Gid:") is { } group ? new Account(user.Value, group, [], "/") : null;

        uint? FindId(string name) =>
            uint.TryParse(Array.Find(lines, line => line.StartsWith(name, StringComparison.Ordinal))?.Split('\t')[1], out uint id)
                ? id
                : null;
    }

    /// <summary>Signals the processes that have a marker in their environment, along with their sessions and descendants.</summary>
    public static void SignalMarked(string marker, int signal)
    {
        List<(int Pid, int Parent, int Session)> all = List();
        var marked = new HashSet<int>();
        foreach ((int pid, _, int session) in all)
        {
            if (Descriptor.ReadText($"/proc/{pid}/environ", MaxEnvironmentBytes).Contains(marker, StringComparison.Ordinal))
            {
                marked.Add(pid);
                marked.UnionWith(all.FindAll(other => session > 1 && other.Session == session).ConvertAll(static other => other.Pid));
            }
        }

        // Parents come first, because a shell whose child is killed before it would go on to its next command.
        HashSet<int> trees = FindTrees(marked, all);
        all.FindAll(process => trees.Contains(process.Pid)).ForEach(process => _ = kill(process.Pid, signal));
    }

    /// <summary>Finds a process that the engine has executed. Its parent is outside the container, which no program can fake.</summary>
    public static int? FindExecuted(string commandLine)
    {
        foreach ((int pid, int parent, _) in List())
        {
            if (parent == 0 && Descriptor.ReadText($"/proc/{pid}/cmdline") == commandLine)
            {
                return pid;
            }
        }

        return null;
    }

    private static HashSet<int> FindTrees(HashSet<int> roots, List<(int Pid, int Parent, int Session)> all)
    {
        for (int count = 0; count != roots.Count; )
        {
            count = roots.Count;
            foreach ((int pid, int parent, _) in all)
            {
                if (roots.Contains(parent))
                {
                    roots.Add(pid);
                }
            }
        }

        return roots;
    }

    private static List<(int Pid, int Parent, int Session)> List()
    {
        var all = new List<(int, int, int)>();
        using Descriptor? directory = Descriptor.Open(AT_FDCWD, ToNative("/proc"), O_DIRECTORY);
        foreach (byte[] name in directory is null ? [] : TreeWalker.ReadNames(directory))
        {
            // The state, parent, group and session follow the process's name, which can contain anything.
            if (int.TryParse(Encoding.UTF8.GetString(name).TrimEnd('\0'), out int pid))
            {
                string status = Descriptor.ReadText($"/proc/{pid}/stat", maxBytes: 256);
                string[] fields = status[(status.LastIndexOf(')') + 1)..].Split(' ', 6);
                if (fields.Length == 6 && int.TryParse(fields[2], out int parent) && int.TryParse(fields[4], out int session))
                {
                    all.Add((pid, parent, session));
                }
            }
        }

        return all;
    }
}
