// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Tests.Http;

/// <summary>Checks that the API is closed over TCP until the application decides who may use it.</summary>
public sealed class RemoteClientTests
{
    [Theory]
    [InlineData("192.0.2.1", null, 403)]
    [InlineData("::ffff:192.0.2.1", null, 403)]
    [InlineData("192.0.2.1", typeof(AllowAnonymousAttribute), 200)]
    [InlineData("192.0.2.1", typeof(AuthorizeAttribute), 200)]
    [InlineData("::ffff:127.0.0.1", null, 403)]
    [InlineData("127.0.0.1", typeof(AuthorizeAttribute), 200)]
    [InlineData(null, null, 200)]
    public async Task Request_OverTcp_NeedsADecision_EvenFromASignedInUser(string? client, Type? convention, int status)
    {
        var http = new DefaultHttpContext();
        http.User = new ClaimsPrincipal(new ClaimsIdentity("Cookies"));
        http.Request.Host = new HostString("127.0.0.1");
        http.Connection.RemoteIpAddress = client is null ? null : IPAddress.Parse(client);
        object[] metadata = convention is null ? [] : [Activator.CreateInstance(convention)!];
        http.SetEndpoint(new Endpoint(null, new EndpointMetadataCollection(metadata), null));
        bool hasRun = false;

        await EngineEndpoint.InvokeAsync(http, maxBodyBytes: 0, _ =>
        {
            hasRun = true;
            return Task.CompletedTask;
        });

        Assert.Equal((status, status == 200), (http.Response.StatusCode, hasRun));
    }
}
