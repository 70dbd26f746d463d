// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;
using Swarm.Runtime;

namespace Swarm.Agent.Networking;

/// <summary>
/// The network namespaces of tasks. Their names contain the owner, and they exist until they are deleted, also while this program does not
/// run. Thread-safe.
/// </summary>
internal sealed class TaskNamespaces(string owner)
{
    private const string FirstFreePort = "/proc/sys/net/ipv4/ip_unprivileged_port_start";

    // The namespaces of networks have a colon after the owner.
    private string Prefix => owner + "-";

    public string GetName(string taskId) => Prefix + taskId;

    /// <summary>Gets the file of the namespace of a task.</summary>
    public string GetPath(string taskId) => Path.Combine("/run/netns", GetName(taskId));

    /// <summary>Gets the ids of all tasks that have a namespace.</summary>
    public IReadOnlyList<string> GetTasks() =>
        [.. NetworkNamespace.GetNames().Where(n => n.StartsWith(Prefix, StringComparison.Ordinal)).Select(n => n[Prefix.Length..])];

    /// <summary>Creates the namespace of a task if it does not exist. The task can use all ports in it.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void Create(string taskId)
    {
        string name = GetName(taskId);
        if (!Exists(taskId))
        {
            // After a restart of the machine or a crash, a file without a namespace can remain.
            NetworkNamespace.Delete(name);
            NetworkNamespace.Create(name).Dispose();
        }

        // An earlier attempt can have ended before this step.
        using NetworkNamespace created = NetworkNamespace.OpenNamed(name);
        created.Run(AllowAllPorts);
    }

    /// <summary>Deletes the namespace of a task. Does nothing if it does not exist.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void Delete(string taskId) => NetworkNamespace.Delete(GetName(taskId));

    /// <summary>Checks whether the namespace of a task exists.</summary>
    public bool Exists(string taskId)
    {
        try
        {
            using NetworkNamespace ns = NetworkNamespace.OpenNamed(GetName(taskId));
            ns.Run(static () => { });
            return true;
        }
        catch (NetlinkException)
        {
            return false;
        }
    }

    // Tasks do not run as root, but their services use ports such as 80. In their own network, they cannot take a port of the machine. Linux
    // before 4.11 does not have this setting.
    private static void AllowAllPorts()
    {
        if (File.Exists(FirstFreePort))
        {
            File.WriteAllText(FirstFreePort, "0");
        }
    }

    /// <summary>Finds the first network of a task whose link is missing or disabled.</summary>
    /// <returns>The id of the network. Null if the task is connected to all its networks.</returns>
    /// <exception cref="TaskControllerException">Temporary error: the namespace does not exist.</exception>
    public static string? FindMissingNetwork(LocalTask task)
    {
        try
        {
            using NetworkNamespace ns = NetworkNamespace.OpenNamed(task.Namespace);
            using LinkClient client = ns.Run(static () => new LinkClient());
            HashSet<string> links = [.. client.GetLinks().Where(static l => l.IsUp).Select(static l => l.Name)];
            return task
                .Networks.Where((_, index) => !links.Contains(LocalTask.GetInterface(index)))
                .Select(static n => n.Id)
                .FirstOrDefault();
        }
        catch (NetlinkException e)
        {
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"the network namespace of task {task.Id} is missing: {e.Message}",
                e
            );
        }
    }
}
