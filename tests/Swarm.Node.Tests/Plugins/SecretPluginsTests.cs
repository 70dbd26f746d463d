// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Secrets;

namespace Swarm.Hosting.Tests.Secrets;

/// <summary>Calls a small plugin over a real socket.</summary>
public sealed class SecretPluginsTests : IDisposable
{
    private static readonly SecretSpec Secret = new()
    {
        Annotations = new Annotations { Name = "password", Labels = { ["path"] = "db/main" } },
        Driver = new Driver { Name = "vault" },
    };

    private static readonly ClusterTask TaskOfDatabase = new()
    {
        Id = "t1",
        NodeId = "n1",
        ServiceId = "s1",
        Slot = 2,
        ServiceAnnotations = new Annotations { Name = "db" },
        Spec = new TaskSpec
        {
            Container = new ContainerSpec { Image = "postgres", Hostname = "db-host" },
        },
    };

    private readonly TemporaryDirectory _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("vault")]
    [InlineData("vault:latest")]
    public async Task Plugin_WithASocket_ReceivesTheSecretAndTheTask(string name)
    {
        JsonDocument? received = null;
        await using WebApplication plugin = await StartAsync(_folder.At("vault.sock"), body =>
        {
            received = JsonDocument.Parse(body);
            return $$"""{"Value":"{{Convert.ToBase64String("open sesame"u8)}}","DoNotReuse":true}""";
        });

        ReadOnlyMemory<byte> data = await GetAsync(name);

        Assert.Equal("open sesame", Encoding.UTF8.GetString(data.Span));
        JsonElement request = received!.RootElement;
        Assert.Equal("password", request.GetProperty("SecretName").GetString());
        Assert.Equal("db/main", request.GetProperty("SecretLabels").GetProperty("path").GetString());
        Assert.Equal("db.2.t1", request.GetProperty("TaskName").GetString());
        Assert.Equal("db-host", request.GetProperty("ServiceHostname").GetString());
        Assert.Equal("n1", request.GetProperty("NodeID").GetString());
    }

    [Fact]
    public async Task Plugin_WithASpecFile_IsFound()
    {
        await using WebApplication plugin = await StartAsync(_folder.At("other.socket"), static _ => """{"Value":"eA=="}""");
        await File.WriteAllTextAsync(
            _folder.At("vault.spec"),
            $"unix://{_folder.At("other.socket")}\n",
            TestContext.Current.CancellationToken
        );

        Assert.Equal("x"u8.ToArray(), (await GetAsync("vault")).ToArray());
    }

    [Fact]
    public async Task Plugin_WithAnError_FailsWithItsText()
    {
        await using WebApplication plugin = await StartAsync(_folder.At("vault.sock"), static _ => """{"Err":"the vault is locked"}""");

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => GetAsync("vault"));

        Assert.Equal("the vault is locked", e.Message);
    }

    [Fact]
    public async Task Plugin_WithInvalidJson_FailsWithItsName()
    {
        await using WebApplication plugin = await StartAsync(_folder.At("vault.sock"), static _ => "no json");

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => GetAsync("vault"));

        Assert.StartsWith("the call to plugin vault failed", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("vault")]
    [InlineData("../vault")]
    [InlineData("")]
    public async Task Plugin_Missing_SaysWhereItMustBe(string name)
    {
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => GetAsync(name));

        Assert.Equal(SwarmErrorCode.NotFound, e.Code);
        Assert.Contains($"there is no secret driver '{name}'", e.Message, StringComparison.Ordinal);
    }

    private Task<ReadOnlyMemory<byte>> GetAsync(string driver) =>
        new SecretPlugins([_folder.Root]).GetSecretAsync(
            Secret.WithDriver(new Driver { Name = driver }),
            TaskOfDatabase,
            TestContext.Current.CancellationToken
        );

    private static async Task<WebApplication> StartAsync(string socket, Func<string, string> getSecret)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(socket));
        WebApplication app = builder.Build();
        app.Run(async context =>
        {
            using var reader = new StreamReader(context.Request.Body);
            string body = await reader.ReadToEndAsync(context.RequestAborted);
            await context.Response.WriteAsync(
                context.Request.Path == "/Plugin.Activate" ? """{"Implements":["secretprovider"]}""" : getSecret(body),
                context.RequestAborted
            );
        });
        await app.StartAsync(TestContext.Current.CancellationToken);
        return app;
    }
}
