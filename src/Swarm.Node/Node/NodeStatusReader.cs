// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Hosting.Lifecycle;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>Builds a node's status from its state and components without modifying them. Thread-safe.</summary>
internal sealed class NodeStatusReader(NodeContext context, NodeLifecycleRunner life)
{
    private const string ReservedPeer =
        "this reserved node has SwarmNodeOptions.Secret, with which escaped code could join as a manager. Replace Peers and Secret "
        + "on this node with Cluster.JoinAddress and the token from 'swarmctl cluster inspect --reserved-for NAME'";

    public SwarmNodeStatus Read(IReadOnlyList<FeatureProblem> featureProblems)
    {
        NodeLifecycleState state = context.State;
        SwarmManager? manager = life.Manager;
        NodeCredentials? credentials = context.Credentials.Current;
        string detour = manager?.DetourProblem ?? "";
        return new SwarmNodeStatus
        {
            Phase = state.Phase,
            State = state.State,
            StateReason = state is { StateReason: "", Phase: SwarmNodePhase.Starting } ? state.WaitReason : state.StateReason,
            NodeId = credentials?.NodeId ?? "",
            ClusterId = credentials?.Organization ?? "",
            Role = credentials?.Role ?? NodeRole.Worker,
            SessionManager = state.Phase == SwarmNodePhase.Running ? state.SessionManager : "",
            SessionProblem = state.SessionProblem,
            HasManager = manager is not null,
            HasLeader = detour.Length > 0 || (manager is not null && manager.ManagerStatuses.Members.Any(static m => m.IsLeader)),
            DetourProblem = detour,
            IsInstallingSnapshot = manager is { IsInstallingSnapshot: true },
            CertificateRemaining = credentials?.NotAfter - context.Time.GetUtcNow(),
            CertificateLifetime = credentials is null ? TimeSpan.Zero : credentials.NotAfter - credentials.NotBefore,
            CertificateProblem = state.RenewalProblem,
            ManagerProblem = manager?.StateProblem is { Length: > 0 } problem ? problem : state.ManagerProblem,
            AgentProblem = life.Agent?.Problem ?? "",
            Managers = state.State is SwarmNodeState.Worker or SwarmNodeState.Manager
                ? life.Managers.Addresses
                : ImmutableSortedDictionary<string, string>.Empty,
            Executors = state.Executors,
            ExpectedManagers = context.Membership.ExpectedManagers,
            VotesDespiteOptions = manager is not null && !context.Configured.Cluster.CanVote,
            MissingManagers = [.. life.Managers.Missing.Union(FindMissingAsLeader(manager, credentials))],
            RecoveryAdvice = GetRecoveryAdvice(state, manager),
            FeatureProblems = [.. featureProblems, .. GetWarnings(manager).Select(static text => new FeatureProblem(text))],
            OtherCluster = state.OtherCluster,
            ClockProblem = manager?.ClockProblem ?? "",
            LoadProblem = life.Load.Current.Problem,
            UnhandledError = state.UnhandledError,
            ManagerAddress = state.Addresses.Advertise.Length > 0 ? state.Addresses.Advertise : state.Addresses.Listen,
        };
    }

    private List<string> GetWarnings(SwarmManager? manager)
    {
        if (manager is null)
        {
            return context.IsReservedWorker && context.Configured.Peers.Count > 0 ? [ReservedPeer] : [];
        }

        List<string> warnings = [.. manager.ExtensionProblems];
        int managers = manager.Consensus.Members.All.Count;

        if (manager.HeldNodes is > 0 and int held)
        {
            warnings.Add(
                $"many nodes went missing together, so replacing the tasks of {held} of them is delayed. "
                    + "Check the network and the managers' CPU usage"
            );
        }

        StoreView state = manager.Writer.Committed;
        if (state.Get<Node>(context.Credentials.Current?.NodeId ?? "") is { } own && ReservedNodes.Of(own).Length > 0)
        {
            warnings.Add(
                $"this manager is reserved, so it runs no tasks. Run 'swarmctl node demote {own.Id}' "
                    + "(in C#: Nodes.UpdateAsync), or remove the reservation"
            );
        }

        if (context.Options.DesiredManagers is { } wanted && managers < wanted)
        {
            if (HandoverRules.FindReservationProblem(state, wanted) is { } problem)
            {
                warnings.Add(problem);
            }
        }

        return warnings;
    }

    // The session's manager list can be delayed by the thread pool, which would make a new leader look healthy too early.
    private static IEnumerable<string> FindMissingAsLeader(SwarmManager? manager, NodeCredentials? own)
    {
        IReadOnlyList<ManagerMember> members = manager?.ManagerStatuses.Members ?? [];
        return members.Any(member => member.IsLeader && member.NodeId == own?.NodeId)
            ? members.Where(static m => m.Reachability != RaftMemberStatus.Types.Reachability.Reachable).Select(static m => m.Addr)
            : [];
    }

    private string GetRecoveryAdvice(NodeLifecycleState state, SwarmManager? manager)
    {
        if (manager is null)
        {
            // Skip the advice for a removed node: the rejection shows that a manager is still running.
            bool isAlone = state.SessionLostAt is { } lost && context.Time.GetElapsedTime(lost) >= PeerMembership.AdviceDelay;
            return context.IsEphemeral && isAlone && state.State != SwarmNodeState.Removed ? PeerMembership.AllManagersLostAdvice : "";
        }

        if (manager.QuorumAdvice is not { Length: > 0 } advice)
        {
            return "";
        }

        return context.ControlSocket is { Length: > 0 } socket
            ? $"{advice}. On this host: swarmctl --socket {socket} cluster recover"
            : advice;
    }
}
