// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Specs;

namespace Swarm.Hosting.Life;

/// <content>What the agent reports to the node, and what the node reports to its user and its log.</content>
internal sealed partial class NodeLife : IAgentObserver
{
    void IAgentObserver.OnSessionOpened(string sessionId, string manager)
    {
        HostingLog.SessionOpened(_context.Logger, manager);
        _telemetry.SessionOpened(manager);
        PostAgentEvent(() =>
        {
            _managers.OnSessionOpened();
            Step(new NodeLifeInput.SessionOpened());
        });
    }

    void IAgentObserver.OnSessionLost(SwarmErrorCode code, string reason)
    {
        if (!_agent.HasManagers)
        {
            // This is the start of the only manager. The agent connects as soon as the manager part is running.
            return;
        }

        bool isRejected = RpcErrors.IsNodeRemovedError(code, reason);
        _telemetry.SessionLost(reason);
        if (!isRejected)
        {
            string hint = code == SwarmErrorCode.NotFound
                ? " (the node was removed, or the manager lost its state at a restart. "
                    + "To return to the cluster, the node must join again with an empty state directory)"
                : " (the node tries again automatically)";
            HostingLog.SessionLost(_context.Logger, code, reason, hint);
        }

        PostAgentEvent(() =>
        {
            if (isRejected)
            {
                Step(new NodeLifeInput.NodeRejected());
            }

            // A manager without a leader may have been demoted. Since then, all other managers may have been replaced.
            if (!_manager.HasLeader)
            {
                _managers.OnSessionLost(_stopping.Token);
            }
        });
    }

    void IAgentObserver.OnExecutorDescribed(string executor, string problem) => _telemetry.ExecutorDescribed(executor, problem);

    void IAgentObserver.OnNodeChanged(Node node) => PostAgentEvent(() => _renewer?.OnNodeChanged(node));

    void IAgentObserver.OnRootCaChanged(ByteString rootCaPem) => PostAgentEvent(() => _renewer?.OnRootChanged(rootCaPem));

    void IAgentObserver.OnManagersChanged(IReadOnlyList<WeightedPeer> managers) => PostAgentEvent(() =>
    {
        _managers.OnManagersChanged(managers);
        if (Manager is not null && !managers.Any(m => _address.IsOwn(m.Peer?.Addr ?? "")))
        {
            // The other managers do not know the new address of this manager yet. If they also get new addresses, the agent knows no other
            // manager.
            _agent.AddManagers([_address.Local]);
        }
    });

    // The agent reports in its own mailbox. The state of the node changes only in the node's mailbox.
    private void PostAgentEvent(Action work) => _context.Mailbox.Post(() =>
    {
        // An event can arrive after the agent has stopped. It may belong to a cluster that the node has left.
        if (!_stopping.IsCancellationRequested)
        {
            work();
        }
    });

    private static void Complete(ref TaskCompletionSource? call, Exception? error)
    {
        TaskCompletionSource? completed = call;
        call = null;
        if (error is null)
        {
            completed?.TrySetResult();
        }
        else
        {
            completed?.TrySetException(error);
        }
    }

    private void Report(NodeLifeOutput output)
    {
        string nodeId = _context.Credentials.Current?.NodeId ?? "";
        string clusterId = _context.Credentials.Current?.Organization ?? "";
        switch (output)
        {
            case NodeLifeOutput.EnterEnded ended:
                OnEnterEnded(ended.Error);
                break;
            case NodeLifeOutput.LeaveEnded ended:
                Complete(ref _leaving, ended.Error);
                break;
            case NodeLifeOutput.PauseEnded ended:
                Complete(ref _pausing, ended.Error);
                break;
            case NodeLifeOutput.StopEnded ended:
                Complete(ref _ending, ended.Error);
                break;
            case NodeLifeOutput.ManagerWorks works:
                _telemetry.ManagerProblem = "";
                if (works.IsNews)
                {
                    HostingLog.RoleFollowed(_context.Logger, nodeId, _context.Current.Role);
                    _context.Mailbox.Post(() => OnPromoted?.Invoke());
                }

                break;
            case NodeLifeOutput.ManagerEnded ended:
                _telemetry.ManagerProblem = "";
                if (ended.IsWorker)
                {
                    HostingLog.RoleFollowed(_context.Logger, nodeId, _context.Current.Role);
                }

                break;
            case NodeLifeOutput.ManagerFailed failed:
                OnManagerFailed(failed, nodeId);
                break;
            case NodeLifeOutput.MemberRemoved:
                HostingLog.TakenOut(_context.Logger, nodeId);
                break;
            case NodeLifeOutput.NodeRemoved:
                // The agent continues to connect, because the information can come from a manager without a majority. The tasks of this
                // node stop only when its managers request it.
                HostingLog.Removed(_context.Logger, nodeId, clusterId);
                break;
            default:
                throw new InvalidOperationException($"the output {output} is not supported");
        }
    }

    private void OnEnterEnded(Exception? error)
    {
        if (error is not null)
        {
            _telemetry.StateReason = State is SwarmNodeState.Locked or SwarmNodeState.Failed ? error.Message : "";
        }
        else if (State is SwarmNodeState.Worker or SwarmNodeState.Manager)
        {
            HostingLog.Runs(_context.Logger, _context.Current.NodeId, _context.Current.Organization, _context.Current.Role);
        }

        Complete(ref _entering, error);
    }

    private void OnManagerFailed(NodeLifeOutput.ManagerFailed failed, string nodeId)
    {
        string reason = failed.Error.Message;
        _telemetry.ManagerProblem = reason;
        if (failed.RetryDelay is not { } delay)
        {
            _telemetry.ManagerProblem = $"{reason.TrimEnd('.')}. To give this manager a new log, run 'swarmctl node demote {nodeId}' "
                + $"on another manager, wait until this node is a worker, then run 'swarmctl node promote {nodeId}'";
            HostingLog.LogUnusable(_context.Logger, nodeId, _telemetry.ManagerProblem);
        }
        else if (failed.WasRunning)
        {
            HostingLog.ManagerFailed(_context.Logger, nodeId, reason, GoDuration.Format(delay));
        }
        else if (failed.Error is not SwarmException e || !RpcErrors.IsNodeRemovedError(e.Code, reason))
        {
            HostingLog.RoleNotFollowed(_context.Logger, nodeId, _context.Current.Role, GoDuration.Format(delay), reason);
        }
    }
}
