// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// The other managers that a node knows: from its last sessions, from its options and from the discovery. If the node loses all of them, it
/// starts the discovery again. Used only in the node's mailbox, except <see cref="Others"/> and <see cref="Addresses"/>.
/// </summary>
internal sealed class KnownManagers(NodeContext context, ManagerAddress own)
{
    private volatile IReadOnlyList<string> _others = [];
    private volatile ImmutableSortedDictionary<string, string> _addresses = ImmutableSortedDictionary<string, string>.Empty;
    private volatile IReadOnlyList<string> _missing = [];
    private int _lostSessions;
    private bool _hadSession;
    private bool _isDiscovering;
    private string _discoveryProblem = "";

    /// <summary>Gets the addresses of the other managers, as HOST:PORT. Thread-safe.</summary>
    public IReadOnlyList<string> Others => _others;

    /// <summary>Gets the addresses of all managers by the ids of their nodes, as a manager reported them. Thread-safe.</summary>
    public IReadOnlyDictionary<string, string> Addresses => _addresses;

    /// <summary>Gets those <see cref="Addresses"/> that are not reachable, or cannot vote yet. Thread-safe.</summary>
    public IReadOnlyList<string> Missing => _missing;

    /// <summary>Gets or sets the action that receives newly found managers.</summary>
    public Action<IReadOnlyList<string>> Found { get; set; } = static _ => { };

    /// <summary>Checks whether the node knew other managers at its last session. Never throws.</summary>
    public bool KnewOthers()
    {
        try
        {
            return context.Dependencies.Identity.LoadManagers().Any(a => !own.IsOwn(a));
        }
        catch (Exception e)
        {
            HostingLog.ManagersNotKept(context.Logger, e.Message);
            return false;
        }
    }

    /// <summary>Finds the other managers at a start.</summary>
    /// <param name="isRequired">True if the node cannot work without another manager. Then an error of the discovery ends the
    /// start.</param>
    /// <param name="cancellationToken">Cancels the discovery.</param>
    /// <returns>At most <see cref="SwarmNodeOptions.MaxManagers"/> addresses. Empty if the node knows no other manager.</returns>
    /// <exception cref="SwarmException">The discovery failed, and no other manager is known.</exception>
    public async Task<IReadOnlyList<string>> FindAsync(bool isRequired, CancellationToken cancellationToken)
    {
        var known = new List<string>(context.Dependencies.Identity.LoadManagers());
        known.InsertRange(0, [.. context.Membership.JoinAddresses.Except(known)]);

        // Most peers of a large cluster are workers, which do not listen. A node that needs a manager first tries the known managers.
        if (context.Discovery is { } discovery && !(discovery == context.Membership.Discovery && isRequired && known.Count > 0))
        {
            known.AddRange((await DiscoverAsync(discovery, isRequired && known.Count == 0, cancellationToken)).Except(known));
        }

        return [.. known.Where(a => !own.IsOwn(a)).Take(SwarmNodeOptions.MaxManagers)];
    }

    /// <summary>Sets the managers without saving them.</summary>
    public void Set(IReadOnlyList<string> others)
    {
        _others = others;
        _addresses = ImmutableSortedDictionary<string, string>.Empty;
        _missing = [];
    }

    /// <summary>Stores the managers that a manager sent, also for the next start.</summary>
    public void OnManagersChanged(IReadOnlyList<WeightedPeer> managers)
    {
        Peer[] peers = [.. managers.Select(static m => m.Peer).Where(static p => p?.Addr.Length > 0)];
        if (peers.Length > 0)
        {
            // A new manager joins in the saved order, and a missing manager would delay it. The other lists keep their order, because
            // their users take the next entry after a failure.
            Save([.. peers.Select(static p => p.Addr).OrderBy(_missing.Contains)]);
            _addresses = ImmutableSortedDictionary
                .Create<string, string>(StringComparer.Ordinal)
                .SetItems(peers.Select(static p => KeyValuePair.Create(p.NodeId, p.Addr)));

            // This list is needed when this node is no longer a manager. It is sent again only after a change.
            _others = [.. peers.Where(p => p.NodeId != context.Credentials.Current?.NodeId).Select(static p => p.Addr)];
        }
    }

    /// <summary>Adds managers that the node can use immediately, and after the next start.</summary>
    public void Add(IReadOnlyList<string> found)
    {
        _others = [.. found.Concat(_others.Except(found)).Take(SwarmNodeOptions.MaxManagers)];
        Found(found);
        Save(_others);
    }

    /// <summary>The agent opened a session.</summary>
    public void OnSessionOpened()
    {
        _lostSessions = 0;
        _hadSession = true;
    }

    /// <summary>The agent lost its session, or could not open one.</summary>
    public void OnSessionLost(CancellationToken cancellationToken)
    {
        // In a rollout, all managers that a new node has found can leave before its first session.
        int limit = context.IsEphemeral && !_hadSession ? 1 : _others.Count;
        if (_isDiscovering || context.Discovery is not { } discovery || ++_lostSessions < limit)
        {
            return;
        }

        // The node has lost or could not reach each known manager about once. The managers may have new addresses.
        _lostSessions = 0;
        context.Mailbox.Observe(RediscoverAsync(discovery, cancellationToken));
    }

    /// <summary>Notes which managers are missing. The health check must not wait for the node's mailbox. Thread-safe.</summary>
    public void SetMissing(IReadOnlyList<WeightedPeer> managers)
    {
        if (managers.Count > 0)
        {
            _missing = [.. managers.Where(IsMissing).Select(static m => m.Peer?.Addr ?? "")];
        }
    }

    private static bool IsMissing(WeightedPeer manager) => manager.Weight == Manager.ManagerStatusList.MissingWeight;

    private async Task RediscoverAsync(IManagerDiscovery discovery, CancellationToken cancellationToken)
    {
        _isDiscovering = true;
        try
        {
            IReadOnlyList<string> discovered = await DiscoverAsync(discovery, isNeeded: false, cancellationToken);
            if (discovery == context.Membership.Discovery)
            {
                discovered = await context.Membership.SelectManagersAsync([.. discovered.Except(_others)], cancellationToken);
            }

            string[] found = [.. discovered.Except(_others).Take(SwarmNodeOptions.MaxManagers)];
            if (found.Length > 0 && !cancellationToken.IsCancellationRequested)
            {
                HostingLog.Rediscovered(context.Logger, string.Join(", ", found));
                Add(found);
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
        finally
        {
            _isDiscovering = false;
        }
    }

    private async Task<IReadOnlyList<string>> DiscoverAsync(IManagerDiscovery discovery, bool isNeeded, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> found = await discovery.GetManagersAsync(cancellationToken);
            _discoveryProblem = "";
            return found;
        }
        catch (Exception e) when (!isNeeded && !cancellationToken.IsCancellationRequested)
        {
            // The application can replace the discovery, so any error is possible. It must not end a running program. A leader discovers
            // managers every few seconds while another manager is off, perhaps for days. So log each problem only once.
            if (e.Message != _discoveryProblem)
            {
                HostingLog.NotDiscovered(context.Logger, e.Message);
            }

            _discoveryProblem = e.Message;
            return [];
        }
    }

    // If the list cannot be saved, only the next start is affected. The running node continues. The application can replace the identity
    // store, so any error is possible.
    private void Save(IReadOnlyList<string> addresses)
    {
        try
        {
            context.Dependencies.Identity.SaveManagers(addresses);
        }
        catch (Exception e)
        {
            HostingLog.ManagersNotKept(context.Logger, e.Message);
        }
    }
}
