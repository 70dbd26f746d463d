// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Runtime.Docker.Images;
using static Swarm.Docker.Tests.Snapshots.SnapshotEngine;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>The containerd store doesn't download a layer that it has already unpacked for another image, so it can't export it.</summary>
[Needs("docker")]
public sealed class ImageCopyTests
{
    [Fact]
    public async Task Export_ThatLacksALayer_IsRefused_UntilTheImageIsLoaded()
    {
        await using EngineUnderTest on = await StartAsync();
        await using BadInputRegistry registry = await BadInputRegistry.StartAsync(on.Engine, 5000, locked: false);
        using var local = new TemporaryDirectory();
        string name = $"{registry.Address}/app:1";
        await on.Engine.DockerAsync("pull", name);
        await on.Engine.DockerAsync("save", "--output", local.At("app.tar"), name);
        await on.Engine.DockerAsync("rmi", name);
        const string Recompress = "cd $0; tar -xf app.tar; zcat $(ls -S blobs/sha256/* | head -n 1) | gzip -9 >layer.tgz";
        (await Tool.RunProgramAsync("bash", null, "-ec", Recompress, local.Root)).Succeeded();
        await on.Engine.DockerAsync("import", local.At("layer.tgz"), "localhost/other");
        await on.Engine.DockerAsync("pull", name);

        MessageAssert.Mentions((await Assert.ThrowsAsync<SwarmException>(CopyAsync)).Message, "docker load");

        await on.Engine.DockerAsync("load", "--input", local.At("app.tar"));
        Assert.Equal(new FileInfo(local.At("app.tar")).Length, await CopyAsync());

        async Task<long> CopyAsync()
        {
            using var copy = new MemoryStream();
            await SavedImage.CopyAsync(await on.Others.Images.SaveImageAsync(name, Cancel), copy, Cancel);
            return copy.Length;
        }
    }
}
