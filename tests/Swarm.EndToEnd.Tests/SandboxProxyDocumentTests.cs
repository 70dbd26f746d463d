// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Testing;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the sandbox guide's per-user session.</summary>
public sealed class SandboxProxyDocumentTests
{
    [Fact]
    public async Task Session_StartsOnTheFirstSignedInRequest()
    {
        var options = new TestClusterOptions { Workers = 0, ConfigureNode = node => node.UseFakeImage("python:3.13", Serve) };
        await using TestCluster cluster = await TestCluster.StartAsync(options);
        await using WebApplication app = Build(cluster);
        await using WebApplication restarted = Build(cluster);
        app.Use(next =>
            context =>
            {
                context.User = new ClaimsPrincipal(new System.Security.Principal.GenericIdentity("alice"));
                return next(context);
            }
        );
        app.UseAuthorization();
        AppContext.SetData("lab", app);
        AppContext.SetData("restarted-lab", restarted);
        (string, string) given = ("null!", "(WebApplication)AppContext.GetData(Console.IsFirstRun ? \"lab\" : \"restarted-lab\")!");
        await DocumentedCode.RunAsync("docs/guides/sandbox-proxy.md", "MapSandboxProxy", given);
        await app.StartAsync();
        using var http = new HttpClient { Timeout = TestLimits.Hang };

        using HttpResponseMessage response = await http.GetAsync($"{app.Urls.Single()}/lab");

        Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
        Assert.NotNull(await cluster.Client.Sandboxes.FindAsync("alice"));
        await app.StopAsync();
    }

    private static WebApplication Build(TestCluster cluster)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(cluster.Client).AddAuthorization();
        return builder.Build();
    }

    private static Task<int> Serve(FakeProcess process)
    {
        process.Listen(8000, async connection =>
        {
            await connection.ReadExactlyAsync(new byte[1]);
            await connection.WriteAsync("HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray());
            await connection.CopyToAsync(Stream.Null);
        });
        return process.RunUntilKilledAsync();
    }
}
