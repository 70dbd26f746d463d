// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc.Tests;

/// <summary>Makes calls and reads the results of completed ones.</summary>
internal static class TestCalls
{
    public static async Task<string> Call(IRpcConnection connection, string request, CallOptions options = default) =>
        await connection.Invoker.AsyncUnaryCall(TestNetwork.Unary, null, options, request);

    // A call that hasn't completed once all work has drained never will.
    public static T Done<T>(Task<T> task)
    {
        Assert.True(task.IsCompleted, "the call did not end");
        return task.GetAwaiter().GetResult();
    }

    public static RpcException Failed<T>(Task<T> task)
    {
        Assert.True(task.IsCompleted, "the call did not end");
        return Assert.Throws<RpcException>(() => task.GetAwaiter().GetResult());
    }
}
