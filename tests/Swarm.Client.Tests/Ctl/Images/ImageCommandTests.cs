// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the image commands against fake nodes.</summary>
public sealed class ImageCommandTests : IAsyncLifetime
{
    private TestManager? _manager;

    private TestManager Manager => _manager!;

    public async ValueTask InitializeAsync()
    {
        _manager = await TestManager.StartAsync();
        foreach (string node in new[] { "1", "2", "3" })
        {
            await _manager.PutAsync(TestObjects.Node("n" + node, "node-" + node));
            _manager.Images.Nodes["n" + node] = [];
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_manager is not null)
        {
            await _manager.DisposeAsync();
        }
    }

    [Fact]
    public async Task Load_File_ReachesTheNodesUnchanged()
    {
        using var archive = new TestArchive();
        string path = archive.Write("web.tar.gz", isCompressed: true);

        Assert.Equal("Loaded web:latest on 3 nodes.\n", (await Manager.CtlAsync("image", "load", path)).Succeeded().Output);
        Assert.Equal(await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken), Assert.Single(Manager.Images.Archives));
        Assert.Equal(
            "Loaded web:latest on 1 node.\n",
            (await Manager.CtlAsync("image", "load", path, "--node", "node-2")).Succeeded().Output
        );
    }

    [Fact]
    public async Task Load_FileWithKnownLayers_SendsOnlyTheOthers()
    {
        using var archive = new TestArchive();
        Manager.Images.Nodes["n1"].Add(new NodeImage { Id = "sha256:1", Layers = { "sha256:system", "sha256:runtime", "sha256:old" } });
        Manager.Images.Nodes["n3"].Add(new NodeImage { Id = "sha256:1", Layers = { "sha256:system", "sha256:runtime" } });

        // An engine cannot reuse this layer, because it sits on a different base layer.
        Manager.Images.Nodes["n2"].Add(new NodeImage { Id = "sha256:2", Layers = { "sha256:other", "sha256:runtime" } });

        string path = archive.WriteLayers("web.tar", "system", "runtime", "program");

        (await Manager.CtlAsync("image", "load", path)).Succeeded();
        Assert.Equal(
            [
                ["program/layer.tar", "config.json", "manifest.json"],
                ["system/layer.tar", "runtime/layer.tar", "program/layer.tar", "config.json", "manifest.json"],
            ],
            Manager.Images.Archives.Select(TestArchive.ReadFiles)
        );
        Assert.All(Manager.Images.Nodes.Values, static images => Assert.Equal(2, images.Count));
    }

    [Fact]
    public async Task Load_MissingLayerIsALinkToAKnownOne_SendsBoth()
    {
        using var archive = new TestArchive();
        Manager.Images.Nodes["n1"].Add(new NodeImage { Id = "sha256:1", Layers = { "sha256:system", "sha256:empty" } });

        string path = archive.WriteLayers("web.tar", "system", "empty", "second=empty");

        (await Manager.CtlAsync("image", "load", path, "--node", "node-1")).Succeeded();
        Assert.Equal(
            ["empty/layer.tar", "second/layer.tar", "config.json", "manifest.json"],
            TestArchive.ReadFiles(Assert.Single(Manager.Images.Archives))
        );
    }

    [Fact]
    public async Task Load_KnownLayerWasRemovedInTheMeantime_SendsTheCompleteArchive()
    {
        using var archive = new TestArchive();
        Manager.Images.Nodes["n1"].Add(new NodeImage { Id = "sha256:1", Layers = { "sha256:system" } });
        Manager.Images.Check = static a => TestArchive.ReadFiles(a).Contains("system/layer.tar") ? "" : "system/layer.tar: no such file";

        CtlResult result = await Manager.CtlAsync("image", "load", archive.WriteLayers("web.tar", "system", "program"), "--node", "node-1");

        Assert.Equal("Loaded web:latest on 1 node.\n", result.Succeeded().Output);
        Assert.Equal([3, 4], Manager.Images.Archives.Select(static a => TestArchive.ReadFiles(a).Count));
    }

    [Fact]
    public async Task Load_StandardInput_ReachesTheNodes()
    {
        Manager.Input = "an archive";

        (await Manager.CtlAsync("image", "load")).Succeeded();

        Assert.Equal("an archive"u8.ToArray(), Assert.Single(Manager.Images.Archives));
    }

    [Fact]
    public async Task Load_OneNodeFails_NamesItAndTheCommandToRepeat()
    {
        using var archive = new TestArchive();
        Manager.Images.Errors["n2"] = "no space left on device";

        CtlResult result = await Manager.CtlAsync("image", "load", archive.Write("web.tar"));

        Assert.Equal((1, "Loaded web:latest on 2 nodes.\n"), (result.Exit, result.Output));
        MessageAssert.Mentions(result.Error, "node-2: no space left on device\n", "Error: 1 node failed", "--node node-2\n");
    }

    [Fact]
    public async Task Load_FileWithoutImages_SendsNothing()
    {
        using var archive = new TestArchive();
        await File.WriteAllTextAsync(archive["notes.txt"], "notes", TestContext.Current.CancellationToken);

        (await Manager.CtlAsync("image", "load", archive.Write("web.tar"), archive["notes.txt"])).FailedWith("notes.txt");

        Assert.Empty(Manager.Images.Archives);
    }

    [Fact]
    public async Task List_DifferentImagesWithOneName_HaveTheirOwnRows()
    {
        Manager
            .Images.Nodes["n1"]
            .Add(
                new NodeImage
                {
                    Id = "sha256:aaaaaaaaaaaabbbb",
                    Names = { "web:1" },
                    Size = 2048,
                }
            );
        Manager
            .Images.Nodes["n2"]
            .Add(
                new NodeImage
                {
                    Id = "sha256:aaaaaaaaaaaabbbb",
                    Names = { "web:1" },
                    Size = 2048,
                }
            );
        Manager
            .Images.Nodes["n3"]
            .Add(
                new NodeImage
                {
                    Id = "sha256:ccccccccccccdddd",
                    Names = { "web:1" },
                    Size = 1024,
                }
            );

        Assert.Equal(
            """
            Name   ID            Created  Size     Nodes
            ----   --            -------  ----     -----
            web:1  aaaaaaaaaaaa           2.0 KiB  2/3
            web:1  cccccccccccc           1.0 KiB  1/3

            """,
            (await Manager.CtlAsync("image", "ls")).Succeeded().Output
        );
        Assert.Equal("sha256:ccccccccccccdddd\n", (await Manager.CtlAsync("image", "ls", "-q", "--node", "node-3")).Succeeded().Output);
        Assert.Contains("\"nodeId\": \"n3\"", (await Manager.CtlAsync("image", "ls", "--format", "json")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Remove_Image_CountsTheNodesThatHadIt()
    {
        Manager.Images.Nodes["n1"].Add(new NodeImage { Id = "sha256:1", Names = { "web:1" } });

        Assert.Equal("Removed web:1 from 1 node.\n", (await Manager.CtlAsync("image", "rm", "web:1")).Succeeded().Output);
        (await Manager.CtlAsync("image", "rm", "web:1")).FailedWith("no node has image web:1");
    }

    [Fact]
    public async Task Complete_Image_IsAnImageOfTheNodes()
    {
        Manager.Images.Nodes["n1"].Add(new NodeImage { Id = "sha256:1", Names = { "web:1" } });

        Assert.Equal("web:1\t\n", (await Manager.CtlAsync("__complete", "--", "image", "rm", "w")).Succeeded().Output);
    }
}
