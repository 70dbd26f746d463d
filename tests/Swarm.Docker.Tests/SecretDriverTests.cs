// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests;

/// <summary>Tests a secret whose data comes from a Docker secret driver plugin, using a real manager, worker and swarmctl.</summary>
public sealed class SecretDriverTests : IDisposable
{
    // Only root can write to this directory.
    private const string Plugins = "/run/docker/plugins";

    private readonly string _name = $"swarm-test-{Environment.ProcessId}";

    private string Socket => Path.Combine(Plugins, _name + ".sock");

    public void Dispose() => File.Delete(Socket);

    [Fact]
    public async Task Job_SecretFromAPlugin_EachTaskGetsItsOwnData()
    {
        await using WebApplication plugin = await StartPluginAsync();
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1);
        (await cluster.CtlAsync("secret", "create", "password", "--driver", _name)).Succeeded();

        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "import",
                "--mode",
                "replicated-job",
                "--replicas",
                "2",
                "--runtime",
                "process",
                "--secret",
                "password",
                "--env",
                """PASSWORD={{secret "password"}}""",
                "--command",
                "sh",
                "--args=-c",
                "--args",
                "echo \"part $SWARM_TASK_SLOT has the password $PASSWORD\"",
                "--wait"
            )
        ).Succeeded();

        string log = "";
        await cluster.WaitUntilAsync("both tasks have their own password", async () =>
        {
            log = (await cluster.CtlAsync("service", "logs", "import")).Output;
            return log.Contains("part 0 has the password for task 0 of import", StringComparison.Ordinal)
                && log.Contains("part 1 has the password for task 1 of import", StringComparison.Ordinal);
        });
    }

    // Task names are SERVICE.SLOT.ID. As in SwarmKit, slot 0 is replaced by the node ID.
    private static string GetSecret(string body)
    {
        JsonElement request = JsonElement.Parse(body);
        bool isFirst = request.GetProperty("TaskName").GetString()!.Split('.')[1] != "1";
        string password = $"for task {(isFirst ? 0 : 1)} of {request.GetProperty("ServiceName").GetString()}";
        return $$"""{"Value":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes(password))}}"}""";
    }

    private async Task<WebApplication> StartPluginAsync()
    {
        Directory.CreateDirectory(Plugins);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(Socket));
        WebApplication app = builder.Build();
        app.Run(static async context =>
        {
            using var reader = new StreamReader(context.Request.Body);
            string body = await reader.ReadToEndAsync(context.RequestAborted);
            await context.Response.WriteAsync(
                context.Request.Path == "/Plugin.Activate" ? """{"Implements":["secretprovider"]}""" : GetSecret(body),
                context.RequestAborted
            );
        });
        await app.StartAsync(TestContext.Current.CancellationToken);
        return app;
    }
}
