// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Options;
using RaftKeyValue;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
builder
    .Services.AddRaftGroup("kv", options => builder.Configuration.Bind("Raft", options))
    .AddStateMachine<KeyValueState, Command, Reply>();
builder.Services.AddHealthChecks();
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.WebHost.ConfigureKestrel(server => server.Limits.MaxRequestBodySize = 1024 * 1024);

// The API has no authentication, so keep web pages from reaching it through DNS rebinding.
builder.Configuration["AllowedHosts"] ??= "localhost;127.0.0.1;[::1]";

WebApplication app = builder.Build();
HttpApi.Map(app);
try
{
    await app.RunAsync();
    return 0;
}
catch (Exception e) when (e is OptionsValidationException or InvalidOperationException or IOException or UnauthorizedAccessException)
{
    Console.Error.WriteLine($"RaftKeyValue: {e.Message}");
    return 1;
}
