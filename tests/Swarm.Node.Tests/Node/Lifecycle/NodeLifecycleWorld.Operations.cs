// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Hosting.Lifecycle;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <content>The operations that the state machine requests, and their outcomes.</content>
internal sealed partial class NodeLifecycleWorld
{
    private void Execute(NodeLifecycleOutput output)
    {
        switch (output)
        {
            case NodeLifecycleOutput.LoadIdentity:
                _isCancelled = false;
                IdentityOrigin origin = _hasData ? IdentityOrigin.LoadedAsMember : IdentityOrigin.Loaded;
                _results.Add(
                    _certificate is { } role ? new NodeLifecycleInput.Entered(origin, role, _hasData) : new NodeLifecycleInput.NoIdentity()
                );
                break;
            case NodeLifecycleOutput.CreateIdentity { Kind: EntryKind.Create }:
                _results.Add(new NodeLifecycleInput.Entered(IdentityOrigin.Created, NodeRole.Manager));
                _isNewCluster = true;
                break;
            case NodeLifecycleOutput.CreateIdentity { Kind: EntryKind.Join }:
                _results.Add(
                    new NodeLifecycleInput.Entered(IdentityOrigin.Joined, _random.Next(2) == 0 ? NodeRole.Manager : NodeRole.Worker)
                );
                break;
            case NodeLifecycleOutput.StartAgent:
                Require(_agent == PartState.Off, "the agent already exists");
                _agent = PartState.Starting;
                _results.Add(new NodeLifecycleInput.AgentStarted());
                break;
            case NodeLifecycleOutput.StopAgent:
                Require(_agent == PartState.On, "there is no agent to stop");
                _agent = PartState.Stopping;
                _results.Add(new NodeLifecycleInput.AgentStopped());
                break;
            case NodeLifecycleOutput.StartManager:
                Require(_manager == PartState.Off && !_isDeleting, "the manager part already exists, or its data is being deleted");
                _manager = PartState.Starting;
                _isStartCancelled = false;
                _waitsForLeader = false;
                _results.Add(new NodeLifecycleInput.ManagerStarted());
                break;
            case NodeLifecycleOutput.CancelManagerStart:
                CancelManagerStart();
                break;
            case NodeLifecycleOutput.StopManager:
                Require(_manager == PartState.On, "there is no manager part to stop");
                _manager = PartState.Stopping;
                _results.Add(new NodeLifecycleInput.ManagerStopped());
                break;
            case NodeLifecycleOutput.DeleteManagerData:
                Require(_manager == PartState.Off && !_isDeleting, "the data is still in use");
                _isDeleting = true;
                _results.Add(new NodeLifecycleInput.ManagerDataDeleted());
                break;
            case NodeLifecycleOutput.RenewCertificate:
                _results.Add(new NodeLifecycleInput.CertificateRenewed(_role));
                break;
            case NodeLifecycleOutput.Demote:
                SetRole(NodeRole.Worker);
                break;
            case NodeLifecycleOutput.CancelAll:
                _isCancelled = true;
                _results.RemoveAll(static r => r is NodeLifecycleInput.CertificateRenewed);
                CancelManagerStart();
                break;
            case NodeLifecycleOutput.DeleteIdentity:
                _certificate = null;
                break;
            case NodeLifecycleOutput.Close close:
                Require(_agent == PartState.Off && _manager == PartState.Off && !_isDeleting && !_isClosing, "something is still running");
                _isClosing = true;
                _results.RemoveAll(static r => r is NodeLifecycleInput.CertificateRenewed);
                (_certificate, _hasData) = close.DeletesState ? (null, false) : (_certificate, _hasData);
                _results.Add(new NodeLifecycleInput.Closed());
                break;
            default:
                break;
        }
    }

    private void CancelManagerStart()
    {
        if (_manager == PartState.Starting)
        {
            _isStartCancelled = true;
            if (_waitsForLeader)
            {
                _waitsForLeader = false;
                _results.Add(new NodeLifecycleInput.ManagerStarted());
            }
        }
    }

    // Operations complete in random order.
    private void EndOperation()
    {
        if (_results.Count > 0)
        {
            int index = _random.Next(_results.Count);
            NodeLifecycleInput result = _results[index];
            _results.RemoveAt(index);
            if (End(result, fails: _hasFaults && _random.Next(5) == 0) is { } input)
            {
                Give(input);
            }
        }
    }

    // Applies the operation's effects to the world. Returns its result, or null if it is still running.
    private NodeLifecycleInput? End(NodeLifecycleInput result, bool fails)
    {
        switch (result)
        {
            case NodeLifecycleInput.Entered { Origin: IdentityOrigin.Loaded or IdentityOrigin.LoadedAsMember }:
                return result;
            case NodeLifecycleInput.Entered when _isCancelled || fails:
                _isNewCluster = false;
                return new NodeLifecycleInput.EntryFailed(_isCancelled ? new OperationCanceledException() : Late);
            case NodeLifecycleInput.Entered entered:
                _role = entered.Role;
                _isMember = _isNewCluster;
                _certificate = entered.Role;
                return entered;
            case NodeLifecycleInput.AgentStarted when fails:
                _agent = PartState.Off;
                return new NodeLifecycleInput.AgentFailed(Late);
            case NodeLifecycleInput.AgentStarted:
                _agent = PartState.On;
                return result;
            case NodeLifecycleInput.AgentStopped:
                _agent = PartState.Off;
                return result;
            case NodeLifecycleInput.ManagerStarted:
                return EndManagerStart(fails);
            case NodeLifecycleInput.ManagerStopped:
                _manager = PartState.Off;
                return result;
            case NodeLifecycleInput.ManagerDataDeleted:
                _isDeleting = false;
                _hasData = _hasData && fails;
                return new NodeLifecycleInput.ManagerDataDeleted(fails ? DiskFull : null);
            case NodeLifecycleInput.CertificateRenewed:
                _certificate = _role;
                return new NodeLifecycleInput.CertificateRenewed(_role);
            case NodeLifecycleInput.Closed:
                _isClosing = false;
                return result;
            default:
                return result;
        }
    }

    private NodeLifecycleInput? EndManagerStart(bool fails)
    {
        if (_isStartCancelled || fails || (_isNewCluster && _role != NodeRole.Manager))
        {
            if (_isNewCluster)
            {
                // Failed cluster creation leaves nothing behind, but a canceled start can leave a complete cluster.
                bool isSaved = _isStartCancelled && _random.Next(2) == 0;
                _certificate = isSaved ? _certificate : null;
                _hasData = isSaved;
            }

            _manager = PartState.Off;
            _isNewCluster = false;
            return new NodeLifecycleInput.ManagerFailed(
                _isStartCancelled ? new OperationCanceledException() : Late,
                KnowsOtherManagers: true
            );
        }

        if (_hasData && !_isMember)
        {
            // The manager is waiting for a leader that never responds. Only cancellation unblocks it.
            _waitsForLeader = true;
            return null;
        }

        if (_role != NodeRole.Manager)
        {
            _manager = PartState.Off;
            return new NodeLifecycleInput.ManagerFailed(Rejected, KnowsOtherManagers: true);
        }

        if (!_hasData && !_isNewCluster)
        {
            // The other managers accept this manager, which then receives the cluster state.
            _hasData = true;
            _isMember = true;
            _results.Add(new NodeLifecycleInput.ManagerStarted());
            return new NodeLifecycleInput.ManagerAccepted();
        }

        _manager = PartState.On;
        _hasData = true;
        _isNewCluster = false;
        return new NodeLifecycleInput.ManagerStarted();
    }
}
