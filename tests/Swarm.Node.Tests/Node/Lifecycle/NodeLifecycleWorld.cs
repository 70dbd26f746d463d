// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Lifecycle;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// A small model of one node's environment: its disk, components, managers and user. It executes the state machine's outputs with random
/// delays, and fails if the state machine requests something impossible.
/// </summary>
internal sealed partial class NodeLifecycleWorld(ulong seed)
{
    private static readonly LogIOException DiskFull = new(DiskOperation.Write, "/raft/1.log", 4096, "No space left on device", 28);
    private static readonly SwarmException Late = new(SwarmErrorCode.DeadlineExceeded, "no response in time");
    private static readonly SwarmException Rejected = new(SwarmErrorCode.FailedPrecondition, "the node was demoted");
    private readonly SeededRandom _random = new(seed);
    private readonly List<NodeLifecycleInput> _results = [];
    private readonly Queue<object> _trace = new();
    private NodeLifecycleMachine _machine = Create();
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;

    // The node's disk, which survives restarts.
    private NodeRole? _certificate;
    private bool _hasData;

    // What the managers have decided.
    private NodeRole _role;
    private bool _isMember;

    // The node's components.
    private PartState _agent;
    private PartState _manager;
    private bool _isNewCluster;
    private bool _isStartCancelled;
    private bool _waitsForLeader;
    private bool _isDeleting;
    private bool _isClosing;
    private bool _isCancelled;
    private bool _hasFaults = true;

    private bool HasLostMembership => _manager is PartState.Starting or PartState.On && _hasData && !_isMember;

    /// <summary>
    /// Takes one random step: an operation completes, time passes, the user makes a call, or the managers make a decision.
    /// </summary>
    public void StepRandomly()
    {
        switch (_random.Next(17))
        {
            case 0 or 1 when _machine.CanEnter:
                Give(
                    new NodeLifecycleInput.Enter((EntryKind)_random.Next(3))
                    {
                        RejoinsAutomatically = _random.Next(2) == 0,
                        WaitsForCluster = _random.Next(2) == 0,
                    }
                );
                break;
            case 2:
                Give(new NodeLifecycleInput.Leave(Force: _random.Next(2) == 0));
                break;
            case 3 when _random.Next(4) == 0:
                Give(new NodeLifecycleInput.Cancel(_random.Next(2) == 0 ? UserCall.Enter : UserCall.Leave));
                break;
            case 4 when _random.Next(8) == 0:
                Give(new NodeLifecycleInput.Stop(StopTasks: true));
                break;
            case 4 when _random.Next(4) == 0 || _machine.IsStopped:
                Restart();
                break;
            case 5:
                SetRole(_role == NodeRole.Manager ? NodeRole.Worker : NodeRole.Manager);
                break;
            case 6 when _random.Next(4) == 0:
                _isMember = false;
                break;
            case 6 when _manager == PartState.On:
                Give(new NodeLifecycleInput.ManagerLogFailed(DiskFull));
                break;
            case 7 when HasLostMembership:
                Give(new NodeLifecycleInput.MemberRemoved(WithNode: false));
                break;
            case 8:
                Pass(TimeSpan.FromSeconds(_random.Next(100)));
                break;
            case 9 when _agent == PartState.On && _certificate != _role:
                _results.Add(new NodeLifecycleInput.CertificateRenewed(_role));
                break;
            case 10 when _agent == PartState.On && !_isCancelled && !_isNewCluster:
                Give(_random.Next(2) == 0 ? new NodeLifecycleInput.AddressChanged() : new NodeLifecycleInput.CopyFound());
                break;
            default:
                EndOperation();
                break;
        }
    }

    /// <summary>Clears all faults, restarts the node if it is stopped, and runs until it is idle.</summary>
    public void Settle()
    {
        _hasFaults = false;
        bool isStarted = false;
        for (int i = 0; i < 1000; i++)
        {
            if (_results.Count > 0)
            {
                EndOperation();
            }
            else if (_agent == PartState.On && _certificate != _role)
            {
                // The agent receives the node's role, and the node renews its certificate.
                _results.Add(new NodeLifecycleInput.CertificateRenewed(_role));
            }
            else if (HasLostMembership)
            {
                Give(new NodeLifecycleInput.MemberRemoved(WithNode: false));
            }
            else if (_machine.NextDue is { } due)
            {
                Pass(due - _now);
            }
            else if (!isStarted && _certificate is not null && _machine.Phase is SwarmNodePhase.New or SwarmNodePhase.Stopped)
            {
                isStarted = true;
                Restart();
                Give(new NodeLifecycleInput.Enter(EntryKind.None));
            }
            else
            {
                return;
            }
        }

        throw new InvalidOperationException(Describe("the node never becomes idle"));
    }

    /// <summary>Checks that the node is in the state that its user and managers last requested.</summary>
    public void Check()
    {
        bool isIn = _certificate is not null;
        Require(isIn == (_machine.Phase == SwarmNodePhase.Running), "the node must run if it belongs to a cluster");
        Require(isIn == (_agent == PartState.On), "the agent must run if the node belongs to a cluster");
        Require(!isIn || _certificate == _role, "the certificate must have the current role");
        Require((isIn && _role == NodeRole.Manager) == (_manager == PartState.On), "the manager part must run exactly on a manager");
        Require((isIn && _role == NodeRole.Manager) == _hasData, "only a manager must have the data of a manager");
    }

    private static NodeLifecycleMachine Create() => new(TimeSpan.FromSeconds(60));

    // The process crashes and restarts with the same disk.
    private void Restart()
    {
        Log("restart");
        if (_isNewCluster)
        {
            // For a new cluster, it is the manager that saves the identity.
            _certificate = null;
        }

        _machine = Create();
        _results.Clear();
        _agent = PartState.Off;
        _manager = PartState.Off;
        _isNewCluster = _isStartCancelled = _waitsForLeader = _isDeleting = _isClosing = _isCancelled = false;
    }

    // A demotion first removes the member from the Raft group.
    private void SetRole(NodeRole role)
    {
        Log($"the managers change the role to {role}");
        _role = role;
        _isMember = _isMember && role == NodeRole.Manager;
    }

    private void Pass(TimeSpan time)
    {
        _now += time;
        if (_machine.NextDue <= _now)
        {
            Give(new NodeLifecycleInput.Ticked());
        }
    }

    private void Give(NodeLifecycleInput input)
    {
        Log(input);
        foreach (NodeLifecycleOutput output in _machine.Step(input, _now))
        {
            Log(output);
            Execute(output);
        }
    }

    private void Require(bool holds, string rule)
    {
        if (!holds)
        {
            throw new InvalidOperationException(Describe(rule));
        }
    }

    private string Describe(string problem) => $"seed {seed}: {problem}\n{string.Join('\n', _trace)}";

    // Entries are formatted only if a test fails.
    private void Log(object entry)
    {
        _trace.Enqueue(entry);
        if (_trace.Count > 60)
        {
            _trace.Dequeue();
        }
    }
}
