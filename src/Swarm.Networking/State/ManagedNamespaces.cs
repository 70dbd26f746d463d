// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.Networking.State;

/// <summary>
/// Tracks the host, overlay network and task namespaces being configured. Only overlay network namespaces are created and deleted here. Not
/// thread-safe.
/// </summary>
/// <param name="hasIpvs">Whether overlay network namespaces use IPVS.</param>
/// <param name="hostRules">The iptables backend for the host namespace, or null to use nftables.</param>
/// <param name="ownRules">The iptables backend for other namespaces, or null to use nftables.</param>
/// <param name="drainTime">How long an IPVS destination drains before it is removed.</param>
internal sealed class ManagedNamespaces(bool hasIpvs, IptablesBackend? hostRules, IptablesBackend? ownRules, TimeSpan drainTime)
    : IDisposable
{
    private readonly Dictionary<string, ManagedNamespace> _namespaces = new(StringComparer.Ordinal);

    /// <summary>The host namespace, captured from the thread that created this object.</summary>
    public NetworkNamespace Host { get; } = NetworkNamespace.OpenCurrent();

    /// <summary>A client for the links in the host's namespace.</summary>
    public LinkClient HostLinks { get; } = new();

    /// <summary>When the next draining destination is due for removal, or null if none is draining.</summary>
    public DateTimeOffset? NextRemoval => _namespaces.Values.Select(static p => p.Draining.NextRemoval).Min();

    /// <summary>Opens a namespace by name or path. An empty string opens the host namespace.</summary>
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
            throw new IOException($"{name} is the host's network namespace. Use a separate network namespace for the task.");
        }

        return found;
    }

    /// <summary>Gets a namespace if it is already open, or null otherwise.</summary>
    public ManagedNamespace? Get(string name) => _namespaces.GetValueOrDefault(name);

    /// <summary>Gets a plan's namespace, creating it if it is missing and belongs to the owner.</summary>
    /// <param name="owner">The owner of the plan.</param>
    /// <param name="readKernel">
    /// Whether to verify that the name still refers to the same namespace. Set to true if the namespace is newly opened, since its state
    /// must then be read.
    /// </param>
    public ManagedNamespace GetOrCreate(NamespacePlan plan, string owner, ref bool readKernel)
    {
        // The namespace may have been deleted or replaced since it was opened.
        if (
            _namespaces.TryGetValue(plan.Namespace, out ManagedNamespace? managed)
            && readKernel
            && plan.Namespace.Length > 0
            && !managed.Kernel.Namespace.IsAt(PathOf(plan.Namespace))
        )
        {
            // Remove the links explicitly, because a process may be keeping the old namespace and its veth pairs alive.
            managed.Kernel.RemoveLinks();
            Close(plan.Namespace);
            managed = null;
        }

        if (managed is null)
        {
            if (plan.IsOwn && !NetworkNamespace.Exists(plan.Namespace))
            {
                // A crash during creation may have left a file with no namespace mounted on it.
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

    /// <summary>Removes the owner's IPv4 rules from a task's namespace, if it still exists.</summary>
    public void RemoveRules(string name, string owner)
    {
        // Forget the applied state, so that a later plan for this namespace starts from the kernel's.
        if (_namespaces.ContainsKey(name))
        {
            Close(name);
        }

        try
        {
            using ManagedNamespace managed = OpenExisting(name, owner);
            managed.Kernel.Rules.Remove(isIPv6: false);
        }
        catch (IOException)
        {
            // The task has already exited.
        }
    }

    /// <summary>Gets an owner's namespace name prefix. The colon sets these names apart from those used by other software.</summary>
    public static string PrefixOf(string owner) => owner + ":";

    /// <summary>Gets the owner's namespaces that are not in the desired state.</summary>
    public static IEnumerable<string> GetObsolete(string owner, IReadOnlyCollection<string> desired) =>
        NetworkNamespace.GetNames().Where(n => n.StartsWith(PrefixOf(owner), StringComparison.Ordinal)).Except(desired);

    /// <summary>Closes the namespaces that are no longer desired, and deletes the owner's along with their contents.</summary>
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

    public static string PathOf(string name) => name.Contains('/', StringComparison.Ordinal) ? name : NetworkNamespace.PathOf(name);

    private void Close(string name)
    {
        _namespaces.Remove(name, out ManagedNamespace? managed);
        managed!.Dispose();
    }
}

/// <summary>A network namespace that this package manages, with its last applied state.</summary>
/// <param name="kernel">Reads and changes the namespace.</param>
/// <param name="drainTime">How long an IPVS destination drains before it is removed.</param>
internal sealed class ManagedNamespace(NamespaceKernel kernel, TimeSpan drainTime) : IDisposable
{
    public NamespaceKernel Kernel { get; } = kernel;

    public Draining Draining { get; } = new(drainTime);

    /// <summary>The most recently applied entries.</summary>
    public IReadOnlyList<KernelEntry[]> Parts { get; set; } = [];

    public void Dispose() => Kernel.Dispose();
}

/// <summary>The desired state of one network namespace.</summary>
/// <param name="Namespace">The namespace name or path, or an empty string for the host namespace.</param>
/// <param name="IsOwn">Whether the namespace belongs to the owner, and is therefore created and deleted with the plan.</param>
/// <param name="Parts">The entries, in groups. An array reused from the previous plan is assumed unchanged and skipped.</param>
internal sealed record NamespacePlan(string Namespace, bool IsOwn, IReadOnlyList<KernelEntry[]> Parts)
{
    public IEnumerable<KernelEntry> Entries => Parts.SelectMany(static p => p);
}
