// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;
using Swarm.Runtime;

namespace Swarm.Agent.Networking;

/// <summary>
/// Manages task network namespaces, which are prefixed with the owner name and outlive this process unless deleted. Thread-safe.
/// </summary>
internal sealed class TaskNamespaces(string owner)
{
    private const string FirstFreePort = "/proc/sys/net/ipv4/ip_unprivileged_port_start";

    // The hyphen distinguishes these from per-network namespaces, which use a colon.
    private string Prefix => owner + "-";

    public string GetName(string taskId) => Prefix + taskId;

    /// <summary>Gets the path of a task's namespace.</summary>
    public string GetPath(string taskId) => Path.Combine("/run/netns", GetName(taskId));

    /// <summary>Gets the ids of all tasks that have a namespace.</summary>
    public IReadOnlyList<string> GetTasks() =>
        [.. NetworkNamespace.GetNames().Where(n => n.StartsWith(Prefix, StringComparison.Ordinal)).Select(n => n[Prefix.Length..])];

    /// <summary>Creates a task's namespace if necessary and allows binding to privileged ports in it.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void Create(string taskId)
    {
        string name = GetName(taskId);
        if (!Exists(taskId))
        {
            // A reboot or crash can leave a stale namespace file behind.
            NetworkNamespace.Delete(name);
            NetworkNamespace.Create(name).Dispose();
        }

        // Do this even for an existing namespace, in case an earlier attempt was interrupted.
        using NetworkNamespace created = NetworkNamespace.OpenNamed(name);
        created.Run(AllowAllPorts);
    }

    /// <summary>Deletes a task's namespace, if it exists.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void Delete(string taskId) => NetworkNamespace.Delete(GetName(taskId));

    /// <summary>Determines whether a task's namespace exists.</summary>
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

    // Lets non-root tasks bind ports such as 80, which is safe because they can't take host ports from inside their namespace. The setting
    // requires Linux 4.11 or later.
    private static void AllowAllPorts()
    {
        if (File.Exists(FirstFreePort))
        {
            File.WriteAllText(FirstFreePort, "0");
        }
    }

    /// <summary>Finds the first of a task's networks whose link is missing or down.</summary>
    /// <returns>The network ID, or null if the task is connected to all its networks.</returns>
    /// <exception cref="TaskControllerException">The namespace does not exist. This error is transient.</exception>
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
