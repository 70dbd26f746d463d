// SPDX-License-Identifier: Apache-2.0
using StackExchange.Redis;

namespace Orders.Worker;

/// <summary>Dequeues orders from Redis and counts them.</summary>
/// <param name="configuration">Provides the Redis connection string.</param>
internal sealed class OrderProcessor(IConfiguration configuration) : BackgroundService
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        ConfigurationOptions options = ConfigurationOptions.Parse(configuration.GetConnectionString("cache") ?? "localhost");
        options.AbortOnConnectFail = false;
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(options);
        IDatabase cache = redis.GetDatabase();
        while (!stoppingToken.IsCancellationRequested)
        {
            if ((await cache.ListRightPopAsync("orders")).IsNull)
            {
                await Task.Delay(_pause, stoppingToken);
                continue;
            }

            await cache.StringIncrementAsync("done");
        }
    }
}
