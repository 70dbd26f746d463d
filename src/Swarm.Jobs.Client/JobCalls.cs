// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Jobs;

/// <summary>Converts the gRPC errors of the job services.</summary>
internal static class JobCalls
{
    public static async Task<T> CallAsync<T>(AsyncUnaryCall<T> call, CancellationToken cancellationToken)
    {
        using (call)
        {
            return await AwaitAsync(call.ResponseAsync, cancellationToken);
        }
    }

    public static async Task<T> AwaitAsync<T>(Task<T> response, CancellationToken cancellationToken)
    {
        try
        {
            return await response;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            throw new SwarmException(
                SwarmErrorCode.Unimplemented,
                "this manager or the leader does not support jobs, keyed work or locks. "
                    + "Use AddSwarmNode, AddJobs or swarmd on every manager",
                e
            );
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled && cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException("The call was canceled.", e, cancellationToken);
        }
        catch (RpcException e)
        {
            throw RpcErrors.ToSwarmException(e);
        }
    }
}
