// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.Postgresql;

namespace Peers;

/// <summary>Wolverine with a durable local queue: PostgreSQL stores each job, and the caller's process runs it.</summary>
internal sealed class WolverinePeer(string connection, bool isSingleHost = false) : JobHost
{
    protected override void Configure(HostApplicationBuilder builder) =>
        builder.UseWolverine(options =>
        {
            options.ApplicationAssembly = typeof(MailHandler).Assembly;
            options.Durability.Mode = isSingleHost ? DurabilityMode.Solo : DurabilityMode.Balanced;
            options.UseRuntimeCompilation();
            options.PersistMessagesWithPostgresql(connection, "wolverine");
            options.PublishMessage<Mail>().ToLocalQueue("mail").UseDurableInbox().MaximumParallelMessages(100);
        });

    protected override async Task EnqueueAsync(int requests, Func<Mail> create)
    {
        await using AsyncServiceScope scope = Services.CreateAsyncScope();
        IMessageBus bus = scope.ServiceProvider.GetRequiredService<IMessageBus>();
        for (int i = 0; i < requests; i++)
        {
            await bus.SendAsync(create());
        }
    }
}
