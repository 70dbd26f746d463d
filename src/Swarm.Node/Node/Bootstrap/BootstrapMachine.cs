// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Hosting;

/// <summary>
/// Decides whether a new node should wait, join a cluster or create one, based on the peer states that the caller polls each round. See
/// README.md in this folder for the rules. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="id">A fresh random ID. The node must stop answering with this ID before it joins or creates a cluster.</param>
/// <param name="address">This node's entry in the peer list.</param>
/// <param name="agreed">The peer list persisted after <see cref="BootstrapStep.Agree"/>, or an empty list.</param>
internal sealed class BootstrapMachine(string id, string address, IReadOnlyList<string> agreed)
{
    private const int MaxDetails = 3;
    private const string CannotCreate =
        "no manager is responding, and SwarmNodeOptions.Cluster.CanCreate is false. Start a manager, or remove that option to create a "
        + "new cluster";

    private IReadOnlyList<string> _agreed = agreed;
    private IReadOnlyList<string> _found = [];
    private string _creatorId = "";

    // The ids of the other peers, if all of them confirmed this node as the creator in the previous round.
    private string[]? _confirmed;

    /// <summary>Gets the DNS name that resolves to the peers, or null if they are listed explicitly.</summary>
    public string? DnsName { get; init; }

    /// <summary>Gets the number of peers that a new cluster needs.</summary>
    public int MinPeers { get; init; } = 2;

    /// <summary>Gets whether this node may take part in creating a cluster. Creation needs every peer, so one refusal prevents it.</summary>
    public bool CanCreate { get; init; } = true;

    /// <summary>Gets the name of this host.</summary>
    public string Hostname { get; init; } = "";

    /// <inheritdoc cref="NodeClusterOptions.BootstrapHosts"/>
    public IReadOnlyList<string> BootstrapHosts { get; init; } = [];

    /// <summary>
    /// Gets the state to report to other peers. After <see cref="BootstrapStep.Agree"/>, persist the peer list before reading this
    /// property.
    /// </summary>
    public PeerStateResponse State =>
        new()
        {
            Id = id,
            Address = address,
            Hostname = Hostname,
            Peers = { Peers },
            IsAgreed = _agreed.Count > 0,
            CreatorId = _creatorId,
        };

    private IReadOnlyList<string> Peers => _agreed.Count > 0 ? _agreed : _found;

    /// <summary>Starts a round.</summary>
    /// <param name="found">The currently resolved peers, sorted.</param>
    /// <returns>The peers to ask.</returns>
    public IReadOnlyList<string> BeginRound(IReadOnlyList<string> found)
    {
        _found = found;
        return [.. _agreed.Union(found).Where(peer => peer != address)];
    }

    /// <summary>Evaluates a round's replies and returns the next step.</summary>
    /// <param name="replies">One reply for each peer from <see cref="BeginRound"/>, in the same order.</param>
    public BootstrapStep EndRound(IReadOnlyList<PeerReply> replies)
    {
        string[]? confirmedBefore = _confirmed;
        _confirmed = null;
        if (replies.Where(static r => r.State?.ClusterId.Length > 0).ToArray() is { Length: > 0 } managers)
        {
            return Join(managers);
        }

        if (!CanCreate)
        {
            PeerReply[] refusing = [.. replies.Where(static r => r.IsMisconfigured)];
            return refusing.Length > 0 ? WaitFor(refusing) : new BootstrapStep.Wait(CannotCreate);
        }

        if (DnsName is not null && FindDnsProblem() is { } problem)
        {
            // A misconfiguration, such as a mismatched secret, is more useful to report than the DNS problem.
            PeerReply[] rejecting = [.. replies.Where(static r => r.IsMisconfigured)];
            return rejecting.Length > 0 ? WaitFor(rejecting) : new BootstrapStep.Wait(problem);
        }

        // A peer cannot change its list once it has agreed, so everyone on that list must adopt it.
        var earlier = replies
            .FirstOrDefault(r => r.State?.IsAgreed == true && r.State.Peers.Contains(r.Address) && r.State.Peers.Contains(address))
            ?.State;
        if (_agreed.Count == 0 && earlier is not null)
        {
            _agreed = [.. earlier.Peers];
            return new BootstrapStep.Agree(_agreed);
        }

        PeerReply[] others = [.. replies.Where(r => Peers.Contains(r.Address)).Select(Check)];
        if (Peers.Count < MinPeers || !Peers.Contains(address))
        {
            return new BootstrapStep.Wait(
                $"no manager is responding, and the peers for a new cluster are: {FormatAddresses(Peers)}. {HowToChangePeers}"
            );
        }

        // A host that appeared in DNS later may belong to a cluster that the agreed peers don't know about.
        IEnumerable<PeerReply> later = DnsName is null ? [] : replies.Where(r => !Peers.Contains(r.Address));
        if (others.Concat(later).Where(static r => r.State is null).ToArray() is { Length: > 0 } missing)
        {
            // The creator stops responding before it starts its manager.
            return _creatorId.Length > 0 && missing is [var creator] && !creator.IsMisconfigured && creator.Address == _agreed[0]
                ? new BootstrapStep.Wait(
                    $"{creator.Address} is creating the cluster and has not responded yet. If this persists, check that it is running"
                )
                : WaitFor(missing);
        }

        IEnumerable<string> present = others.Select(static r => r.State!.Hostname).Append(Hostname);
        if (BootstrapHosts.Except(present, StringComparer.OrdinalIgnoreCase).ToArray() is { Length: > 0 } absent)
        {
            return new BootstrapStep.Wait(
                $"no manager is responding, and a new cluster needs the hosts {FormatAddresses(absent)} (SwarmNodeOptions.Cluster.BootstrapHosts). "
                    + "Start them, because they may hold an existing cluster. Responding hosts: "
                    + $"{FormatAddresses(present.Order(StringComparer.Ordinal))}"
            );
        }

        if (_agreed.Count == 0)
        {
            _agreed = _found;
            return new BootstrapStep.Agree(_agreed);
        }

        if (_agreed[0] != address)
        {
            _creatorId = others[0].State!.Id;
            return new BootstrapStep.Wait($"all peers have responded, and {_agreed[0]} is creating the cluster");
        }

        if (others.Any(r => r.State!.CreatorId != id))
        {
            return new BootstrapStep.Wait("all peers have responded, and this node will create the cluster once they agree");
        }

        // Replies within a round are not simultaneous. Seeing the same IDs in two consecutive rounds proves there was an instant when no
        // peer had a cluster.
        _confirmed = [.. others.Select(static r => r.State!.Id)];
        return confirmedBefore?.SequenceEqual(_confirmed) == true ? new BootstrapStep.Create() : new BootstrapStep.Repeat();
    }

    private string? FindDnsProblem()
    {
        if (_agreed.Count == 0 && !_found.Contains(address))
        {
            return $"no manager is responding, and the DNS name {DnsName} does not list this host ({address}) yet. "
                + "DNS caching can delay this. In Kubernetes, the service needs 'clusterIP: None' and 'publishNotReadyAddresses: true'";
        }

        if (_found.Count < MinPeers)
        {
            return $"a new cluster needs {MinPeers} addresses for the DNS name {DnsName}, but it has {_found.Count}. Start more hosts. "
                + "A Kubernetes StatefulSet needs 'podManagementPolicy: Parallel' for this. "
                + "To allow fewer addresses, set SwarmNodeOptions.Cluster.MinPeers";
        }

        return null;
    }

    private string HowToChangePeers =>
        _agreed.Count == 0 || _agreed.SequenceEqual(_found)
            ? "Check SwarmNodeOptions.Peers on all machines"
            : "This node has already agreed to this list. "
                + "To form a new cluster with different peers, stop all nodes and empty their state directories";

    private static string FormatAddresses(IEnumerable<string> addresses) => string.Join(", ", addresses);

    private static BootstrapStep Join(PeerReply[] managers)
    {
        string[] stopped = [.. managers.Where(static m => m.State!.Rank?.IsStopped == true).Select(static m => m.State!.ClusterId)];
        if (Array.FindAll(managers, m => !stopped.Contains(m.State!.ClusterId)) is { Length: > 0 } working)
        {
            managers = working;
        }

        if (managers.Any(m => m.State!.ClusterId != managers[0].State!.ClusterId))
        {
            return new BootstrapStep.Wait(
                $"the peers belong to different clusters: {FormatAddresses(managers.Select(static m => $"{m.Address} to {m.State!.ClusterId}"))}. "
                    + "This node is waiting for one of the clusters to stop its work, which requires a leader in both",
                IsMisconfigured: true
            );
        }

        return Array.FindAll(managers, static m => m.State!.JoinToken.Length > 0) is { Length: > 0 } ready
            ? new BootstrapStep.Join(ready)
            : new BootstrapStep.Wait($"the manager {managers[0].Address} is starting or leaving") { MayHaveLostState = true };
    }

    private BootstrapStep.Wait WaitFor(PeerReply[] missing) =>
        new(
            $"missing peers: {FormatAddresses(missing.Select(static r => r.Address))}. A new cluster needs all peers, and an existing cluster needs a manager. "
                + string.Join(
                    ' ',
                    missing
                        .OrderBy(static r => !r.IsMisconfigured)
                        .Take(MaxDetails)
                        .GroupBy(static r => r.Problem, static r => r.Address)
                        .Select(static addresses => $"{string.Join(", ", addresses)}: {addresses.Key}.")
                )
                + (_agreed.Count == 0 || _agreed.SequenceEqual(_found) ? "" : $" {HowToChangePeers}."),
            missing.Any(static r => r.IsMisconfigured)
        )
        {
            MayHaveLostState = !missing.Any(static r => r.IsMisconfigured),
        };

    private PeerReply Check(PeerReply reply)
    {
        if (reply.State is not { } state)
        {
            return reply;
        }

        if (state.Address != reply.Address)
        {
            return new(
                reply.Address,
                null,
                $"node {state.Address} responded at this address. Check the machines' addresses",
                IsMisconfigured: true
            );
        }

        if (!state.Peers.SequenceEqual(Peers) && DnsName is not null)
        {
            return new(
                reply.Address,
                null,
                $"it resolved different addresses from DNS ({FormatAddresses(state.Peers)}). DNS caching can cause this temporarily"
            );
        }

        if (!state.Peers.SequenceEqual(Peers))
        {
            return new(
                reply.Address,
                null,
                $"it has a different peer list ({FormatAddresses(state.Peers)}). Set the same SwarmNodeOptions.Peers on all machines",
                IsMisconfigured: true
            );
        }

        return reply;
    }
}

/// <summary>The result of a request to a peer.</summary>
/// <param name="Address">The peer's entry in the peer list.</param>
/// <param name="State">The response, or null if it is missing or unusable.</param>
/// <param name="Problem">Why there is no usable response.</param>
/// <param name="IsMisconfigured">Whether the cause is likely a misconfiguration that an operator must fix.</param>
internal sealed record PeerReply(string Address, PeerStateResponse? State, string Problem = "", bool IsMisconfigured = false);

/// <summary>The action to take after a <see cref="BootstrapMachine"/> round.</summary>
internal abstract record BootstrapStep
{
    /// <summary>Report the reason, and start the next round after a delay.</summary>
    public sealed record Wait(string Reason, bool IsMisconfigured = false) : BootstrapStep
    {
        /// <summary>Gets whether the replies are consistent with a cluster that has lost all its managers.</summary>
        public bool MayHaveLostState { get; init; }
    }

    /// <summary>Store the list durably, then start the next round.</summary>
    public sealed record Agree(IReadOnlyList<string> Peers) : BootstrapStep;

    /// <summary>Start the next round.</summary>
    public sealed record Repeat : BootstrapStep;

    /// <summary>Final step: stop responding to peers, then join through one of these managers.</summary>
    public sealed record Join(IReadOnlyList<PeerReply> Managers) : BootstrapStep;

    /// <summary>Final step: stop responding to peers, then create the cluster.</summary>
    public sealed record Create : BootstrapStep;
}
