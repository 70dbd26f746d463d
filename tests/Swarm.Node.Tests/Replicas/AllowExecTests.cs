// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Hosting.Tests.Work;

/// <summary>Tests exec requests to tasks on a real node, from the client through the manager to the agent and back.</summary>
public sealed class AllowExecTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Theory]
    [InlineData(true, "tasks with runtime 'inproc' cannot execute commands")]
    [InlineData(false, "this node does not allow exec in its tasks")]
    public async Task Exec_InWorkOfTheHost_IsRejectedWithTheReason(bool isAllowed, string reason)
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        var host = new WorkHost(_temporary.At("state"));
        await host.RunAsync(
            node =>
            {
                node.Services.Configure<SwarmNodeOptions>(options => options.Tasks.AllowExec = isAllowed);
                node.UseInProcessExecutor(work =>
                    work.Register("idle", static (_, stop) => new TaskCompletionSource().Task.WaitAsync(stop))
                );
            },
            async client =>
            {
                ServiceHandle idle = await client.Services.CreateAsync(
                    Swarm.Core.ServiceBuilder.Replicated("idle").Work("idle"),
                    cancellationToken
                );
                await idle.WaitAsync(cancellationToken: cancellationToken);
                string task = (await client.Tasks.ListAsync(new() { ServiceIds = { idle.Id } }, cancellationToken))[0].Id;

                SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
                    client.Tasks.ExecAsync(task, ["sh"], cancellationToken: cancellationToken)
                );

                Assert.Contains(reason, e.Message, StringComparison.Ordinal);
            }
        );
    }
}
