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
                "the leader has no queues, keyed work or locks, because it is a SwarmKit manager or was built without Swarm.Jobs",
                e
            );
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }
}
