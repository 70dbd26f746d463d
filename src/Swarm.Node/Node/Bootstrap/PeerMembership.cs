// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Lifecycle;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Unix.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Drives <see cref="BootstrapMachine"/> to find the cluster for a node configured with <see cref="SwarmNodeOptions.Peers"/>. Use only on
/// the node's mailbox.
/// </summary>
internal sealed class PeerMembership(NodeContext context, PeerList list) : Membership
{
    /// <summary>Recovery advice for when only workers remain. Workers don't accept connections, so they look like missing peers.</summary>
    public const string AllManagersLostAdvice =
        "Check whether a manager is still running on any host. If none is, the cluster state is lost. "
        + "In that case, restart all hosts with empty state directories";

    /// <summary>
    /// How long to go without a manager before showing <see cref="AllManagersLostAdvice"/>. Longer than a normal startup or handover.
    /// </summary>
    public static readonly TimeSpan AdviceDelay = TimeSpan.FromSeconds(20);

    private const int MinDistinctCharacters = 8;
    private const int MaxJoinPolls = 4;

    private static readonly TimeSpan RoundDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxJoinDelay = TimeSpan.FromSeconds(10);

    // DNS responses are typically cached for up to 30 seconds.
    private static readonly TimeSpan MaxDnsAge = TimeSpan.FromMinutes(1);

    private readonly FormationCalls _calls = CreateCalls(context, context.Options.Secret!, context.Options.Cluster.Name);

    // Also try an empty name, since the cluster may have been unnamed before.
    private readonly FormationCalls[] _previousCalls =
        context.Options.Cluster.PreviousSecret is { } previous && !string.IsNullOrWhiteSpace(previous)
            ? [.. new[] { context.Options.Cluster.Name, "" }.Distinct().Select(name => CreateCalls(context, previous, name))]
            : [];
    private volatile PeerStateResponse _state = new();
    private long _started;
    private int _joins;
    private bool _hasWarned;
    private bool _showsJoinError;

    public override EntryKind Entry => EntryKind.Join;

    public override IManagerDiscovery Discovery => list;

    // Loopback peers share one container, as in development, so they are never replaced individually.
    public override bool IsEphemeral { get; } =
        context.Configured.Storage.IsEphemeral
        ?? (!list.IsLocal && context.Dependencies.Identity is NodeStateDirectory directory && ContainerStorage.IsTemporary(directory.Path));

    public override bool RejoinsAutomatically => true;

    public override bool SelectsAddresses => true;

    public override bool HandsOverVotes => true;

    public override bool TrustsWorkers => true;

    public override bool ExpectsOthers => true;

    public override int ExpectedManagers =>
        context.Options.DesiredManagers is { } wanted
            ? HandoverRules.GetTarget(wanted, list.DnsName is null ? context.Options.Peers.Count : context.Options.Cluster.MinPeers)
            : 0;

    public override string Label => IsEphemeral ? NodeProcesses.EphemeralPeer : NodeProcesses.PersistentPeer;

    private SwarmNodeDependencies Dependencies => context.Dependencies;

    public override Membership Restart() => new PeerMembership(context, list);

    public override string GetSelectedAddress(ManagerAddress manager) => context.Addresses.Advertise;

    public override async Task<string?> FindAddressAsync(ManagerAddress manager, CancellationToken cancellationToken) =>
        (
            await list.FindLocalPeerAsync(EffectiveAddresses.Of(context.Configured), context.Configured.NodeName, cancellationToken)
        )?.Advertise;

    // An existing cluster member must start even if it can't find its peer entry.
    public override async Task SelectLocalAddressesAsync(CancellationToken cancellationToken)
    {
        WarnAboutRisks();
        if (await TrySelectLocalAddressesAsync(cancellationToken) is not null || context.Addresses.HasListenPort)
        {
            return;
        }

        // A host that used to run alone has saved a random port, on which its new peers would never find it.
        string advertise = context.Addresses.Advertise;
        int saved = Dependencies.Identity.LoadPort();
        int port = saved > 0 && (list.DnsName is null || advertise.Length > 0) ? saved : list.FirstPort;
        IPAddress? source = FindSourceForKnownManagers();
        if (advertise.Length == 0 && source is not null)
        {
            advertise = new IPEndPoint(source, port).ToString();
        }

        UseAddresses(source?.AddressFamily == AddressFamily.InterNetworkV6 ? $"[::]:{port}" : $"0.0.0.0:{port}", advertise);
    }

    public override async Task<NodeCredentials?> JoinAsync(EntryKind kind, CancellationToken cancellationToken)
    {
        WarnAboutRisks();
        _started = context.Time.GetTimestamp();
        _showsJoinError = false;
        TimeSpan timeout = context.Options.Cluster.Timeout;
        using var limit = new CancellationTokenSource(timeout, context.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            string? own = context.Options.Cluster.CanVote ? await WaitForLocalEntryAsync(linked.Token) : null;
            var delay = new ExponentialBackoff(context.Time, RoundDelay, MaxJoinDelay);
            while (
                await (own is null ? WaitForManagerAsync(linked.Token) : PollUntilDecidedAsync(own, linked.Token))
                    is BootstrapStep.Join join
            )
            {
                // Keep showing the previous attempt's error, which is more actionable.
                if (!_showsJoinError)
                {
                    context.ReportWait("the cluster exists, and the node is joining it");
                }

                if (await TryJoinAsync(join.Managers, linked.Token) is { } joined)
                {
                    return joined;
                }

                await Task.Delay(delay.Next(), context.Time, linked.Token);
            }

            context.ReportWait("all peers have agreed, and this node is creating the cluster");
            Founders = _state.Peers.Count;
            if (IsEphemeral)
            {
                HostingLog.EmptyCluster(context.Logger);
            }

            return null;
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"the node timed out after waiting {timeout.TotalSeconds:0} s for its cluster: {context.State.WaitReason}"
            );
        }
    }

    // A manager gives the current join token to the nodes that know the secret.
    public override IReadOnlyList<ServerServiceDefinition> CreateServices(SwarmManager manager, Func<bool> isDemoted)
    {
        NodeCredentialsSource credentials = context.Credentials;
        return [_calls.Serve(credentials, Describe)];

        PeerStateResponse Describe()
        {
            Cluster? cluster = manager.Writer.Committed.All<Cluster>().FirstOrDefault();
            bool hasLeader = manager.ManagerStatuses.Members.Any(static m => m.IsLeader);
            return new PeerStateResponse
            {
                ClusterId = credentials.Current!.Organization,
                JoinToken = isDemoted() ? "" : cluster?.RootCa?.JoinTokens?.Worker ?? "",
                Rank = cluster is not null && hasLeader ? OtherClusterMachine.GetRank(cluster) : null,
            };
        }
    }

    /// <summary>Filters out workers and offline peers, because trying every peer would take the agent too long.</summary>
    /// <returns>Managers of this cluster, authenticated by the secret or by their certificate.</returns>
    public override async Task<IReadOnlyList<string>> SelectManagersAsync(
        IReadOnlyList<string> addresses,
        CancellationToken cancellationToken
    )
    {
        if (context.Credentials.Current is not { } own)
        {
            return [];
        }

        IReadOnlyList<PeerReply> replies = await _calls.FindManagersAsync(addresses, cancellationToken);
        List<string> managers = [.. replies.Where(r => r.State?.ClusterId == own.Organization).Select(static r => r.Address)];
        if (managers.Count > 0)
        {
            return managers;
        }

        // Our managers reject the secret while it is being rotated, but anyone can send that rejection.
        string[] rejecting = [.. replies.Where(static r => r.IsMisconfigured).Select(static r => r.Address)];
        Task<bool>[] checks = [.. rejecting.Select(peer => _calls.IsManagerAsync(peer, own.RootPem, cancellationToken))];
        for (int i = 0; i < checks.Length; i++)
        {
            if (await checks[i])
            {
                managers.Add(rejecting[i]);
            }
        }

        return managers;
    }

    public override Task WatchOtherClustersAsync(SwarmManager manager, CancellationToken stopping) =>
        new OtherClusterWatch(manager, list, _calls, context.Time).RunAsync(stopping);

    private static FormationCalls CreateCalls(NodeContext context, string secret, string? clusterName) =>
        new(secret.Trim(), context.Dependencies.Transport, context.Dependencies.Issuer, context.Time, clusterName?.Trim() ?? "");

    // The previous secret may be used to join a cluster, but never to create one.
    private async Task<IReadOnlyList<PeerReply>> FindManagersAsync(IReadOnlyList<string> peers, CancellationToken cancellationToken)
    {
        IReadOnlyList<PeerReply> replies = await _calls.FindManagersAsync(peers, cancellationToken);
        foreach (FormationCalls previous in _previousCalls)
        {
            if (replies.Any(static r => r.State?.JoinToken.Length > 0))
            {
                break;
            }

            string[] rejecting = [.. replies.Where(static r => r.IsMisconfigured).Select(static r => r.Address)];
            IReadOnlyList<PeerReply> again = await previous.FindManagersAsync(rejecting, cancellationToken);
            replies =
            [
                .. replies.Select(reply => again.FirstOrDefault(r => r.Address == reply.Address && r.State?.ClusterId.Length > 0) ?? reply),
            ];
        }

        return replies;
    }

    // Non-voting nodes don't take part in forming the cluster.
    private async Task<BootstrapStep> WaitForManagerAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            IReadOnlyList<PeerReply> replies = await FindManagersAsync(await list.GetAllAsync(cancellationToken), cancellationToken);
            if (replies.Where(static reply => reply.State?.JoinToken.Length > 0).ToList() is { Count: > 0 } managers)
            {
                return new BootstrapStep.Join(managers);
            }

            if (await list.FindLocalPeerAsync(context.Addresses, context.Options.NodeName, cancellationToken) is { } own)
            {
                Report(
                    $"this node cannot vote, but it is listed as peer {own.Entry}, so the other peers are waiting for it. "
                        + "Remove it from Peers",
                    isMistake: true
                );
            }
            else
            {
                PeerReply? wrong = replies.FirstOrDefault(static reply => reply.IsMisconfigured);
                string reason = wrong is null ? "none of its peers is a manager yet" : $"{wrong.Address}: {wrong.Problem}";
                Report($"this node cannot vote and is waiting for a cluster: {reason}", isMistake: wrong is not null);
            }

            await Task.Delay(RoundDelay, context.Time, cancellationToken);
        }
    }

    private async Task<string> WaitForLocalEntryAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await TrySelectLocalAddressesAsync(cancellationToken) is { } own)
            {
                return own;
            }

            IReadOnlyList<string> all = await list.GetAllAsync(cancellationToken);
            Report(
                all.Count == 0
                    ? $"the DNS name {list.DnsName} has no addresses yet. If this persists, check SwarmNodeOptions.Peers. "
                        + "In Kubernetes, the service needs 'clusterIP: None' and 'publishNotReadyAddresses: true'"
                    : $"none of the peers {string.Join(", ", all)} is this machine, '{context.Options.NodeName}'. "
                        + "Add it to SwarmNodeOptions.Peers, or set Addresses.Advertise to its entry",
                isMistake: all.Count > 0
            );
            await Task.Delay(RoundDelay, context.Time, cancellationToken);
        }
    }

    private async Task<string?> TrySelectLocalAddressesAsync(CancellationToken cancellationToken)
    {
        if (await list.FindLocalPeerAsync(context.Addresses, context.Options.NodeName, cancellationToken) is not { } own)
        {
            return null;
        }

        UseAddresses(own.Listen, own.Advertise);
        int port = RpcAddress.ParseListen(own.Listen).Port;
        if (port != Dependencies.Identity.LoadPort())
        {
            Dependencies.Identity.SavePort(port);
        }

        return own.Entry;
    }

    // Use the route to the known managers, so that a DNS failure doesn't move a multihomed machine to another network.
    private IPAddress? FindSourceForKnownManagers() =>
        Dependencies
            .Identity.LoadManagers()
            .Select(address =>
                IPEndPoint.TryParse(address, out IPEndPoint? manager) ? Dependencies.Network.FindSource(manager.Address) : null
            )
            .FirstOrDefault(static source => source is not null && !IPAddress.IsLoopback(source));

    private void UseAddresses(string listen, string advertise) =>
        context.UseAddresses(context.Addresses with { Listen = listen, Advertise = advertise });

    // The temporary server stops before the node joins or creates a cluster, so a response from it always means that the node has none.
    private async Task<BootstrapStep> PollUntilDecidedAsync(string own, CancellationToken cancellationToken)
    {
        // A node without an identity has no saved managers, so that slot is reused for the agreed peer list.
        BootstrapMachine machine = CreateMachine(own, Dependencies.Identity.LoadManagers());
        var absent = new AbsentPeers(MaxDnsAge);
        IReadOnlyList<string> found = await list.GetAllAsync(cancellationToken);
        machine.BeginRound(found);
        _state = machine.State;
        await using IAsyncDisposable server = await ServeAsync(cancellationToken);
        while (true)
        {
            // If the platform replaced a peer before the cluster formed, drop the agreement, just as restarting this ephemeral host would.
            absent.Update(_state.Peers, found, context.Time.GetElapsedTime(_started));
            if (IsEphemeral && list.DnsName is not null && _state.IsAgreed && absent.HasGone(_state.Peers))
            {
                Dependencies.Identity.SaveManagers([]);
                machine = CreateMachine(own, []);
            }

            IReadOnlyList<string> others = machine.BeginRound(found);
            _state = machine.State;
            IReadOnlyList<PeerReply> replies = await FindManagersAsync(others, cancellationToken);
            BootstrapStep step = machine.EndRound([.. replies.Select(reply => _state.IsAgreed ? reply : absent.Check(reply))]);
            switch (step)
            {
                case BootstrapStep.Join or BootstrapStep.Create:
                    return step;
                case BootstrapStep.Agree agree:
                    Dependencies.Identity.SaveManagers(agree.Peers);
                    break;
            }

            _state = machine.State;
            if (step is BootstrapStep.Wait wait)
            {
                Report(wait.MayHaveLostState && list.DnsName is not null ? AddAdvice(wait.Reason) : wait.Reason, wait.IsMisconfigured);
                await Task.Delay(RoundDelay, context.Time, cancellationToken);
                found = await list.GetAllAsync(cancellationToken);
            }
        }
    }

    private BootstrapMachine CreateMachine(string own, IReadOnlyList<string> agreed) =>
        new(Dependencies.Ids.NewId(), own, agreed)
        {
            DnsName = list.DnsName,
            CanCreate = context.Options.Cluster.CanCreate,
            Hostname = context.Options.NodeName,
            BootstrapHosts = context.Options.Cluster.BootstrapHosts,
            MinPeers = list.DnsName is null ? 2 : context.Options.Cluster.MinPeers,
        };

    private Task<IAsyncDisposable> ServeAsync(CancellationToken cancellationToken)
    {
        NodeCredentialsSource credentials = context.CreateTemporaryCredentials();
        var options = new RpcServerOptions
        {
            RemoteAddress = context.Addresses.Listen,
            RemoteAddressSetting = "port in SwarmNodeOptions.Peers and Addresses.Listen",
            RemoteApiName = "temporary peer API",
            RemoteServices = [_calls.Serve(credentials, () => _state)],
            Time = context.Time,
        };
        return Dependencies.Transport.ServeAsync(options, credentials, cancellationToken);
    }

    private async Task<NodeCredentials?> TryJoinAsync(IReadOnlyList<PeerReply> managers, CancellationToken cancellationToken)
    {
        var join = new JoinOptions
        {
            Token = Rpc.JoinToken.Parse(managers[0].State!.JoinToken),
            Availability = context.Options.Placement.Availability,

            // These managers may be replaced at any time, so give up early and query the peers again.
            MaxAttempts = 2,
            MaxPolls = MaxJoinPolls,
            RetryDelay = RoundDelay,
        };
        try
        {
            // Start each attempt with a different manager, in case one can't reach the leader.
            int first = _joins++ % managers.Count;
            string[] addresses = [.. managers.Skip(first).Concat(managers.Take(first)).Select(static m => m.Address)];
            return await context.JoinAsync(addresses, join, cancellationToken);
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.FailedPrecondition)
        {
            // The only surviving manager may not have received the log yet.
            string reason = $"the cluster exists, but the node cannot join yet: {e.Message.TrimEnd('.')}";
            Report(IsEphemeral ? AddAdvice(reason) : reason, isMistake: false);
            _showsJoinError = true;
            return null;
        }
    }

    private string AddAdvice(string reason) =>
        context.Time.GetElapsedTime(_started) < AdviceDelay ? reason : $"{reason.TrimEnd('.')}. {AllManagersLostAdvice}";

    private void Report(string reason, bool isMistake)
    {
        _showsJoinError = false;

        // By this point, DNS caching can no longer explain the wait.
        isMistake |= list.DnsName is not null && context.Time.GetElapsedTime(_started) > MaxDnsAge;
        if (reason == context.State.WaitReason && isMistake == _hasWarned)
        {
            return;
        }

        _hasWarned = isMistake;
        context.ReportWait(reason);
        if (isMistake)
        {
            HostingLog.PeersDoNotMatch(context.Logger, reason);
        }
        else
        {
            HostingLog.WaitingForPeers(context.Logger, reason);
        }
    }

    private void WarnAboutRisks()
    {
        if (context.Options.Secret!.Distinct().Count() is < MinDistinctCharacters and var count)
        {
            HostingLog.WeakSecret(context.Logger, count);
        }

        if (IsEphemeral && context.Options.Storage.IsEphemeral is null)
        {
            HostingLog.NoVolume(context.Logger, context.Options.StateDirectory, StateStorage.PeerRisk);
        }
    }
}
