// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Tests.Forwarding;
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Http;

/// <summary>Sends requests without their bodies. The server must reject them without waiting for the bodies.</summary>
public sealed class UnreadBodyTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task Body_TooLarge_IsRejected() => await AssertStatusAsync(await _kit.StartAsync(), bodyBytes: 100_000_000, "413");

    [Fact]
    public async Task Body_ClientIsNotAuthorized_IsRejected()
    {
        EngineApp app = await _kit.StartAsync(configure: static services =>
        {
            services.AddAuthorization(static options =>
                options.FallbackPolicy = new AuthorizationPolicyBuilder().RequireAssertion(static _ => false).Build()
            );
            services.AddSingleton<IAuthorizationMiddlewareResultHandler, Rejection>();
        });

        await AssertStatusAsync(app, bodyBytes: 10, "403");
    }

    [Theory]
    [InlineData("/services/create", "")]
    [InlineData("/images/load", "")]
    [InlineData("/exec/1/start", "Connection: Upgrade\r\nUpgrade: tcp\r\n")]
    public async Task Body_WithAWrongChunk_IsRejected(string path, string upgrade)
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.JsonAsync("{}"));
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        using RawClient client = await RawClient.ConnectAsync(app.Address);

        await client.SendAsync(
            $"POST {path} HTTP/1.1\r\nHost: x\r\n{upgrade}Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n"
        );

        Assert.StartsWith("HTTP/1.1 400 ", await client.ReadUntilAsync("\r\n"), StringComparison.Ordinal);
    }

    private static async Task AssertStatusAsync(EngineApp app, int bodyBytes, string status)
    {
        using RawClient client = await RawClient.ConnectAsync(app.Address);
        await client.SendAsync(
            $"POST /v1.50/swarm/init HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: {bodyBytes}\r\n\r\n"
        );

        Assert.StartsWith($"HTTP/1.1 {status} ", await client.ReadUntilAsync("\r\n"), StringComparison.Ordinal);
    }

    private sealed class Rejection : IAuthorizationMiddlewareResultHandler
    {
        public Task HandleAsync(
            RequestDelegate next,
            HttpContext context,
            AuthorizationPolicy policy,
            PolicyAuthorizationResult authorizeResult
        )
        {
            Assert.False(authorizeResult.Succeeded);
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
            return Task.CompletedTask;
        }
    }
}
