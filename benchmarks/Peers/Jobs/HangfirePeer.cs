// SPDX-License-Identifier: Apache-2.0
using Hangfire;
using Hangfire.PostgreSql;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Peers;

/// <summary>Hangfire with one PostgreSQL queue shared by all processes.</summary>
internal sealed class HangfirePeer(string connection) : JobHost
{
    protected override void Configure(HostApplicationBuilder builder)
    {
        // By default, other processes take up to 15 seconds to notice a new job.
        var storage = new PostgreSqlStorageOptions { EnableLongPolling = true, QueuePollInterval = TimeSpan.FromSeconds(1) };
        builder.Services.AddHangfire(hangfire =>
            hangfire
                .SetDataCompatibilityLevel(CompatibilityLevel.Version_180)
                .UseSimpleAssemblyNameTypeSerializer()
                .UseRecommendedSerializerSettings()
                .UsePostgreSqlStorage(postgres => postgres.UseNpgsqlConnection(connection), storage)
        );
        builder.Services.AddHangfireServer();
    }

    // The client blocks, so each caller needs its own thread.
    protected override Task EnqueueAsync(int requests, Func<Mail> create) =>
        Task.Factory.StartNew(() => Enqueue(requests, create), TaskCreationOptions.LongRunning);

    private void Enqueue(int requests, Func<Mail> create)
    {
        IBackgroundJobClient client = Services.GetRequiredService<IBackgroundJobClient>();
        for (int i = 0; i < requests; i++)
        {
            Mail request = create();
            client.Enqueue(() => MailHandler.Handle(request));
        }
    }
}
