// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using StackExchange.Redis;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ConfigurationOptions options = ConfigurationOptions.Parse(builder.Configuration.GetConnectionString("cache") ?? "localhost");
options.AbortOnConnectFail = false;
await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(options);
IDatabase cache = redis.GetDatabase();
string? version = typeof(Program)
    .Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
    .FirstOrDefault(static a => a.Key == "AppVersion")
    ?.Value;

WebApplication app = builder.Build();
app.MapGet("/", async () => $"version {version}, {(long)await cache.StringGetAsync("done")} orders\n");
app.MapPost("/", async (HttpRequest request) =>
{
    using var reader = new StreamReader(request.Body);
    await cache.ListLeftPushAsync("orders", await reader.ReadToEndAsync());
});
app.MapGet("/health", async () =>
{
    await cache.PingAsync();
    return "ok\n";
});
await app.RunAsync();
