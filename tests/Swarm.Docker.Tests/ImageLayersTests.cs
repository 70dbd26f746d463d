// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Runtime;
using Swarm.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Tests that an engine accepts an archive without the layers that it already has.</summary>
public sealed class ImageLayersTests
{
    private const string Name = "localhost/web:2";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task LoadFile_EngineHasTheLowerLayer_ReceivesOnlyTheNewOne_AndRunsTheImage()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync();
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, Executors = _ => [on.Executor] }
        );
        string archive = Path.Combine(on.Engine.Root, "web.tar");
        await SaveChangedImageAsync(on, archive);
        var sent = new LastValue();

        NodeImagesResult[] results = await cluster
            .Client.Images.LoadFileAsync(archive, sentBytes: sent, cancellationToken: Cancel)
            .ToArrayAsync(Cancel);

        NodeImagesResult result = Assert.Single(results);
        Assert.Equal(("", Name), (result.Error, Assert.Single(result.Images).Names[0]));
        Assert.InRange(sent.Value, 1, new FileInfo(archive).Length / 10);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1", static c =>
            {
                c.Image = Name;
                c.Command.Add(["test", "-e", "/new"]);
            }));
        await task.WaitAsync(Cancel);
        await task.RemoveAsync(Cancel);
    }

    // Adds a small layer to the engine's image, saves the result, and removes it from the engine.
    private static async Task SaveChangedImageAsync(EngineUnderTest on, string archive)
    {
        CreateContainerResponse container = await on.Others.Containers.CreateContainerAsync(
            new CreateContainerParameters { Image = PrivateEngine.Image, Cmd = ["touch", "/new"] },
            Cancel
        );
        await on.Others.Containers.StartContainerAsync(container.ID, null, Cancel);
        await on.Others.Containers.WaitContainerAsync(container.ID, Cancel);
        await on.Others.Images.CommitContainerChangesAsync(
            new CommitContainerChangesParameters
            {
                ContainerID = container.ID,
                RepositoryName = "localhost/web",
                Tag = "2",
            },
            Cancel
        );
        await on.Others.Containers.RemoveContainerAsync(container.ID, new ContainerRemoveParameters(), Cancel);
        await using (Stream image = await on.Others.Images.SaveImageAsync(Name, Cancel))
        await using (FileStream file = File.Create(archive))
        {
            await image.CopyToAsync(file, Cancel);
        }

        await on.Others.Images.DeleteImageAsync(Name, new ImageDeleteParameters(), Cancel);
    }

    private sealed class LastValue : IProgress<long>
    {
        public long Value { get; private set; }

        public void Report(long value) => Value = value;
    }
}
