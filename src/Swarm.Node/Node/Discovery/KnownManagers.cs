// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Tracks the other managers known from recent sessions, options and discovery, and reruns discovery when none is reachable. Use only on
/// the node's mailbox, except for thread-safe members such as <see cref="Others"/> and <see cref="Addresses"/>.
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

    /// <summary>Gets all manager addresses by node ID, as last reported by a manager. Thread-safe.</summary>
    public IReadOnlyDictionary<string, string> Addresses => _addresses;

    /// <summary>Gets the <see cref="Addresses"/> of managers that are unreachable or cannot vote yet. Thread-safe.</summary>
    public IReadOnlyList<string> Missing => _missing;

    /// <summary>Gets or sets the callback invoked with newly discovered managers.</summary>
    public Action<IReadOnlyList<string>> Found { get; set; } = static _ => { };

    /// <summary>Checks whether the node knew of other managers in its last session. Never throws.</summary>
    public bool KnewOtherManagers()
    {
        try
        {
            return context.Dependencies.Identity.LoadManagers().Any(a => !own.IsLocalManager(a));
        }
        catch (Exception e)
        {
            HostingLog.ManagersNotSaved(context.Logger, e.Message);
            return false;
        }
    }

    /// <summary>Finds the other managers at startup.</summary>
    /// <param name="isRequired">Whether the node needs another manager to run. If so, a discovery error can fail startup.</param>
    /// <param name="cancellationToken">Cancels the discovery.</param>
    /// <returns>Up to <see cref="SwarmNodeOptions.MaxManagers"/> addresses, or an empty list if no other manager is known.</returns>
    /// <exception cref="SwarmException">Discovery failed and no other manager is known.</exception>
    public async Task<IReadOnlyList<string>> FindAsync(bool isRequired, CancellationToken cancellationToken)
    {
        var known = new List<string>(context.Dependencies.Identity.LoadManagers());
        known.InsertRange(0, [.. context.Membership.JoinAddresses.Except(known)]);

        // Try the known managers before the peer list, because most peers in a large cluster are workers that don't accept connections.
        if (context.Discovery is { } discovery && !(discovery == context.Membership.Discovery && isRequired && known.Count > 0))
        {
            known.AddRange((await DiscoverAsync(discovery, isRequired && known.Count == 0, cancellationToken)).Except(known));
        }

        return [.. known.Where(a => !own.IsLocalManager(a)).Take(SwarmNodeOptions.MaxManagers)];
    }

    /// <summary>Sets the managers without saving them.</summary>
    public void Set(IReadOnlyList<string> others)
    {
        _others = others;
        _addresses = ImmutableSortedDictionary<string, string>.Empty;
        _missing = [];
    }

    /// <summary>Records the list received from a manager and persists it for the next start.</summary>
    public void OnManagersChanged(IReadOnlyList<WeightedPeer> managers)
    {
        Peer[] peers = [.. managers.Select(static m => m.Peer).Where(static p => p?.Addr.Length > 0)];
        if (peers.Length > 0)
        {
            // Save unreachable managers last, because a joining manager tries addresses in this order. Don't reorder the other lists, whose
            // consumers fail over to the next entry.
            Save([.. peers.Select(static p => p.Addr).OrderBy(_missing.Contains)]);
            _addresses = ImmutableSortedDictionary
                .Create<string, string>(StringComparer.Ordinal)
                .SetItems(peers.Select(static p => KeyValuePair.Create(p.NodeId, p.Addr)));

            // Keep the list in case this node is demoted, since it is only resent when it changes.
            _others = [.. peers.Where(p => p.NodeId != context.Credentials.Current?.NodeId).Select(static p => p.Addr)];
        }
    }

    /// <summary>Adds managers for immediate use and persists them for the next start.</summary>
    public void Add(IReadOnlyList<string> found)
    {
        _others = [.. found.Concat(_others.Except(found)).Take(SwarmNodeOptions.MaxManagers)];
        Found(found);
        Save(_others);
    }

    /// <summary>Called when the agent opens a session.</summary>
    public void OnSessionOpened()
    {
        _lostSessions = 0;
        _hadSession = true;
    }

    /// <summary>Called when the agent loses its session or fails to open one.</summary>
    public void OnSessionLost(CancellationToken cancellationToken)
    {
        // During a rollout, every manager that a new node found may be gone before its first session.
        int limit = context.IsEphemeral && !_hadSession ? 1 : _others.Count;
        if (_isDiscovering || context.Discovery is not { } discovery || ++_lostSessions < limit)
        {
            return;
        }

        // Every known manager has now failed about once, so their addresses may have changed.
        _lostSessions = 0;
        context.Mailbox.Observe(RediscoverAsync(discovery, cancellationToken));
    }

    /// <summary>
    /// Records which managers are unreachable. Thread-safe, so that health reporting does not wait on the node's mailbox.
    /// </summary>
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
            // Custom discovery can throw anything and must not crash the application. Log each problem once, because the leader runs
            // discovery every few seconds while a manager is down, which can last for days.
            if (e.Message != _discoveryProblem)
            {
                HostingLog.NotDiscovered(context.Logger, e.Message);
            }

            _discoveryProblem = e.Message;
            return [];
        }
    }

    // A custom identity store can throw anything. A failed save only affects the next start, so keep running.
    private void Save(IReadOnlyList<string> addresses)
    {
        try
        {
            context.Dependencies.Identity.SaveManagers(addresses);
        }
        catch (Exception e)
        {
            HostingLog.ManagersNotSaved(context.Logger, e.Message);
        }
    }
}
