// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the <c>swarmctl resource</c> commands. The manager runs no reconcilers.</summary>
public sealed class CustomResourceCommandTests
{
    [Fact]
    public async Task Resource_IsListedAndInspected_AndOnlyForceSkipsItsCleanup()
    {
        await using TestManager manager = await TestManager.StartAsync();
        CancellationToken token = TestContext.Current.CancellationToken;
        await manager.Client.Resources.CreateAsync(new ResourceKind<Quota, Quota>("bucket"), "acme", new Quota(long.MaxValue), token);
        var tenant = await manager.Client.Resources.CreateAsync(new ResourceKind<Quota, Quota>("tenant"), "acme", new Quota(1), token);
        var failing = new CustomResourceData
        {
            Spec = "{}",
            Generation = 1,
            NeedsFinalization = true,
            Error = "boom",
        };
        await manager.WriteAsync(tx => tx.Update(tx.Get<Resource>(tenant.Id)!.WithPayload(Payloads.Pack(failing))));

        Assert.Matches(@"bucket +acme +pending\s+tenant +acme +failing +boom", await RunAsync("ls"));
        Assert.Contains($"\"Bytes\": {long.MaxValue}", await RunAsync("inspect", "bucket", "acme"), StringComparison.Ordinal);

        Assert.Contains("remains until", (await manager.CtlAsync("resource", "rm", "tenant", "acme")).Error, StringComparison.Ordinal);
        Assert.Equal("deleting\n", await RunAsync("ls", "tenant", "--format", "{{.State}}"));
        await RunAsync("rm", "--force", "tenant", "acme");
        (await manager.CtlAsync("resource", "inspect", "tenant", "acme")).FailedWith("tenant acme not found");
        (await manager.CtlAsync("resource", "ls", "a/b")).FailedWith("not a custom resource kind");

        async Task<string> RunAsync(params string[] arguments) => (await manager.CtlAsync(["resource", .. arguments])).Succeeded().Output;
    }

    private sealed record Quota(long Bytes);
}
