// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Manager.Internal;

/// <summary>Probes a joining manager at its advertised address.</summary>
/// <remarks>
/// The connection verifies the node ID because machines can share an address, for example behind NAT. Otherwise a different manager could
/// answer, and the group would gain an unreachable member.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ManagerProbe(IRpcConnector connector, TimeProvider time)
{
    /// <summary>The timeout for reaching a manager, as in SwarmKit.</summary>
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(2);

    private DateTime Deadline => time.GetUtcNow().UtcDateTime + Timeout;

    /// <summary>Checks that the manager is reachable and ready. Returns false for a SwarmKit manager.</summary>
    /// <exception cref="SwarmException">The manager is unreachable or not ready.</exception>
    internal async Task<bool> IsNativeAsync(string nodeId, string address)
    {
        await using IRpcConnection connection = connector.Connect(address, nodeId);
        DateTime deadline = Deadline;
        try
        {
            HealthCheckResponse answer = await new Health.HealthClient(connection.Invoker).CheckAsync(
                new HealthCheckRequest { Service = HealthService.Raft },
                deadline: deadline
            );
            if (answer.Status != HealthCheckResponse.Types.ServingStatus.Serving)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the manager at {address} is responding, but its Raft service is not ready ({answer.Status}). "
                        + "Check that manager's log"
                );
            }

            Api.Ext.CapabilitiesResponse can = await new Api.Ext.Peer.PeerClient(connection.Invoker).CapabilitiesAsync(
                new Api.Ext.CapabilitiesRequest(),
                deadline: deadline
            );
            return can.Features.Contains(RaftTransport.LinkFeature);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            return false;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded)
        {
            // The machine may just be busy. This error code makes the joining manager retry.
            throw new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"the new manager did not respond at {address} within {Timeout.TotalSeconds:0.###} s. "
                    + "Check that the other managers can reach this address",
                e
            );
        }
        catch (RpcException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the new manager cannot be reached at {address}: {RpcErrors.ToSwarmException(e).Message}. "
                    + "Set an address that the other managers can reach",
                e
            );
        }
    }

    /// <summary>
    /// Returns whether a node responds at an address, using a short timeout so that an offline machine does not hold up the caller.
    /// </summary>
    public async Task<bool> RespondsAsync(string nodeId, string address, CancellationToken cancellationToken)
    {
        await using IRpcConnection connection = connector.Connect(address, nodeId);
        try
        {
            await new Health.HealthClient(connection.Invoker).CheckAsync(
                new HealthCheckRequest(),
                deadline: time.GetUtcNow().UtcDateTime + ShortTimeout,
                cancellationToken: cancellationToken
            );
            return true;
        }
        catch (RpcException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }
    }

    /// <summary>Returns whether a manager reports that it cannot vote because it is repairing its log.</summary>
    internal async Task<bool> IsRepairingAsync(string nodeId, string address)
    {
        await using IRpcConnection connection = connector.Connect(address, nodeId);
        try
        {
            HealthCheckResponse response = await new Health.HealthClient(connection.Invoker).CheckAsync(
                new HealthCheckRequest { Service = HealthService.Vote },
                deadline: Deadline
            );
            return response.Status == HealthCheckResponse.Types.ServingStatus.NotServing;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    /// <summary>Returns whether the manager at an address knows that a quorum has removed a member.</summary>
    public async Task<bool> IsRemovedByQuorumAsync(ulong raftId, string address)
    {
        try
        {
            await using IRpcConnection connection = connector.Connect(address, SwarmRoleNames.Manager);
            Api.Ext.ExchangeResponse response = await new Api.Ext.ManagerLocator.ManagerLocatorClient(connection.Invoker).ExchangeAsync(
                new Api.Ext.ExchangeRequest { RaftId = raftId },
                deadline: time.GetUtcNow().UtcDateTime + ShortTimeout
            );
            return response.RemovedByQuorum;
        }
        catch (Exception e) when (e is RpcException or SwarmException)
        {
            return false;
        }
    }

    /// <summary>Returns whether a member responds but does not recognize its Raft ID, meaning it has lost its log.</summary>
    internal async Task<bool> HasNoLogAsync(RaftMember member, string address)
    {
        await using IRpcConnection connection = connector.Connect(address, member.NodeId);
        try
        {
            await new Api.Raft.RaftClient(connection.Invoker).ResolveAddressAsync(
                new ResolveAddressRequest { RaftId = member.RaftId },
                deadline: Deadline
            );
            return false;
        }
        catch (RpcException e)
        {
            return e.StatusCode == StatusCode.NotFound;
        }
    }
}
