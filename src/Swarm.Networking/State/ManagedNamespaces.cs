// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.Networking.State;

/// <summary>
/// All network namespaces for which there are plans: the namespace of the host, the namespaces of overlay networks, and the namespaces of
/// tasks. Creates and deletes only the namespaces of overlay networks. Not thread-safe.
/// </summary>
/// <param name="hasIpvs">Whether IPVS is used in the namespaces of overlay networks.</param>
/// <param name="hostRules">The iptables backend for rules in the host's namespace. Null for nftables.</param>
/// <param name="ownRules">The iptables backend for rules in other namespaces. Null for nftables.</param>
/// <param name="drainTime">The time for which an IPVS destination gets no new connections before it is removed.</param>
internal sealed class ManagedNamespaces(bool hasIpvs, IptablesBackend? hostRules, IptablesBackend? ownRules, TimeSpan drainTime)
    : IDisposable
{
    private readonly Dictionary<string, ManagedNamespace> _namespaces = new(StringComparer.Ordinal);

    /// <summary>The host's namespace: the namespace of the thread that created this object.</summary>
    public NetworkNamespace Host { get; } = NetworkNamespace.OpenCurrent();

    /// <summary>A client for the links in the host's namespace.</summary>
    public LinkClient HostLinks { get; } = new();

    /// <summary>The time when the next draining destination can be removed. Null if none is draining.</summary>
    public DateTimeOffset? NextRemoval => _namespaces.Values.Select(static p => p.Draining.NextRemoval).Min();

    /// <summary>Opens a namespace by its name or its file. "" opens the host's namespace.</summary>
    /// <exception cref="IOException">The namespace does not exist, or the name refers to the host's namespace.</exception>
    public NetworkNamespace Open(string name)
    {
        if (name.Length == 0)
        {
            return Host.Duplicate();
        }

        NetworkNamespace found = NetworkNamespace.Open(PathOf(name));
        if (found.IsSame(Host))
        {
            found.Dispose();
            throw new IOException($"{name} is the network namespace of the host. Use a separate network namespace for the task.");
        }

        return found;
    }

    /// <summary>Gets a namespace that was opened before. Null if it was not.</summary>
    public ManagedNamespace? Get(string name) => _namespaces.GetValueOrDefault(name);

    /// <summary>Gets the namespace of a plan. Creates the namespace if it belongs to the owner and does not exist.</summary>
    /// <param name="owner">The owner of the plan.</param>
    /// <param name="readKernel">
    /// Whether to check that the name still refers to the same namespace. Is set to true if the namespace was not open before, because its
    /// content must then be read.
    /// </param>
    public ManagedNamespace GetOrCreate(NamespacePlan plan, string owner, ref bool readKernel)
    {
        // The name can now refer to another namespace, or to none.
        if (
            _namespaces.TryGetValue(plan.Namespace, out ManagedNamespace? managed)
            && readKernel
            && plan.Namespace.Length > 0
            && !managed.Kernel.Namespace.IsAt(PathOf(plan.Namespace))
        )
        {
            // The old namespace can still exist if a process uses it. Then the other ends of its links also still exist, so the links are
            // removed.
            managed.Kernel.RemoveLinks();
            Close(plan.Namespace);
            managed = null;
        }

        if (managed is null)
        {
            if (plan.IsOwn && !NetworkNamespace.Exists(plan.Namespace))
            {
                // If the program stopped while it created this namespace, a file without a namespace can remain.
                NetworkNamespace.Delete(plan.Namespace);
                NetworkNamespace.Create(plan.Namespace).Dispose();
            }

            managed = OpenExisting(plan.Namespace, owner);
            _namespaces.Add(plan.Namespace, managed);
            readKernel = true;
            if (plan.Namespace.Length > 0)
            {
                using LinkClient links = managed.Kernel.Namespace.Run(static () => new LinkClient());
                links.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
            }
        }

        return managed;
    }

    /// <summary>Opens an existing namespace. The caller must dispose it.</summary>
    public ManagedNamespace OpenExisting(string name, string owner)
    {
        bool isOwn = name.StartsWith(PrefixOf(owner), StringComparison.Ordinal);
        return new(
            new NamespaceKernel(Open(name), owner, isOwn, isHost: name.Length == 0, hasIpvs, name.Length > 0 ? ownRules : hostRules),
            drainTime
        );
    }

    /// <summary>Gets the prefix of an owner's namespaces. The colon distinguishes them from the namespaces of other programs.</summary>
    public static string PrefixOf(string owner) => owner + ":";

    /// <summary>Gets the owner's namespaces that are not in the desired state.</summary>
    public static IEnumerable<string> GetObsolete(string owner, IReadOnlyCollection<string> desired) =>
        NetworkNamespace.GetNames().Where(n => n.StartsWith(PrefixOf(owner), StringComparison.Ordinal)).Except(desired);

    /// <summary>
    /// Closes namespaces that are not in the desired state. Deletes those of them that belong to the owner, with their content.
    /// </summary>
    /// <param name="desired">The names of the namespaces in the desired state.</param>
    /// <param name="failures">Receives an exception for each namespace that could not be deleted.</param>
    /// <returns>The names of the deleted namespaces.</returns>
    public IReadOnlyList<string> Remove(string owner, IReadOnlyCollection<string> desired, ICollection<Exception> failures)
    {
        foreach (string gone in _namespaces.Keys.Except(desired).Where(static n => n.Length > 0).ToArray())
        {
            Close(gone);
        }

        var removed = new List<string>();
        foreach (string name in GetObsolete(owner, desired).ToArray())
        {
            try
            {
                if (NetworkNamespace.Exists(name))
                {
                    using ManagedNamespace managed = OpenExisting(name, owner);

                    managed.Kernel.RemoveLinks();
                }

                NetworkNamespace.Delete(name);
                removed.Add(name);
            }
            catch (IOException e)
            {
                failures.Add(e);
            }
        }

        return removed;
    }

    public void Dispose()
    {
        foreach (string name in _namespaces.Keys.ToArray())
        {
            Close(name);
        }

        HostLinks.Dispose();
        Host.Dispose();
    }

    private static string PathOf(string name) => name.Contains('/', StringComparison.Ordinal) ? name : NetworkNamespace.PathOf(name);

    private void Close(string name)
    {
        _namespaces.Remove(name, out ManagedNamespace? managed);
        managed!.Dispose();
    }
}

/// <summary>A network namespace that this package manages, with its last applied state.</summary>
/// <param name="kernel">Reads and changes the namespace.</param>
/// <param name="drainTime">The time for which an IPVS destination gets no new connections before it is removed.</param>
internal sealed class ManagedNamespace(NamespaceKernel kernel, TimeSpan drainTime) : IDisposable
{
    public NamespaceKernel Kernel { get; } = kernel;

    public Draining Draining { get; } = new(drainTime);

    /// <summary>The entries that were applied last.</summary>
    public IReadOnlyList<KernelEntry[]> Parts { get; set; } = [];

    public void Dispose() => Kernel.Dispose();
}

/// <summary>The desired state of one network namespace.</summary>
/// <param name="Namespace">The name or the file of the namespace. "" for the host's namespace.</param>
/// <param name="IsOwn">Whether the namespace belongs to the owner. Then it is created and deleted together with the plan.</param>
/// <param name="Parts">The entries. If a part is the same array as before, it is unchanged and is not compared.</param>
internal sealed record NamespacePlan(string Namespace, bool IsOwn, IReadOnlyList<KernelEntry[]> Parts)
{
    public IEnumerable<KernelEntry> Entries => Parts.SelectMany(static p => p);
}
