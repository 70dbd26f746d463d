// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl image</c> commands.</summary>
internal static class ImageCommands
{
    private const string StandardInput = "-";

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup("image", "Manage images on nodes, without a registry", List(cli), Load(cli), Prune(cli), Pull(cli), Remove(cli));

    private static Option<string[]> Nodes() =>
        Flag.List(
            "--node",
            "Limit to these nodes (default: all that run containers; reserved nodes get no archives or credentials)",
            "node"
        );

    private static Command Load(Cli cli)
    {
        Argument<string[]> files = new("file")
        {
            Description = "Archives created by 'docker save' (default: standard input)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<string[]> only = Nodes();
        return cli.CreateCommand("load", "Load images from archives onto nodes", [files, only], async run =>
        {
            string[] paths = run.Result.GetValue(files) is { Length: > 0 } named ? named : [StandardInput];
            StandardStreams? streams = paths.Contains(StandardInput) ? run.Cli.OpenStreams() : null;
            Cli.Require(streams is not { HasTerminal: true }, "specify an archive file, or use: docker save IMAGE | swarmctl image load");
            foreach (string path in paths.Where(static p => p != StandardInput))
            {
                // Validate each file before sending anything to the nodes.
                await ImageArchive.ReadNamesAsync(path, run.Cancellation);
            }

            NodeImageResults nodes = await NodeImageResults.StartAsync(run, run.Get(only) ?? []);
            foreach (string path in paths)
            {
                using var progress = new SentBytes(run.Cli);
                IReadOnlyList<NodeImagesResult> loaded = await nodes.ReadAsync(
                    path == StandardInput
                        ? run.Client.Images.LoadAsync(streams!.Input, nodes.Ids, progress, run.Cancellation)
                        : run.Client.Images.LoadFileAsync(path, nodes.Ids, progress, run.Cancellation)
                );
                if (loaded.Count > 0)
                {
                    string names = string.Join(", ", loaded[0].Images.SelectMany(static i => i.Names.DefaultIfEmpty(i.Id)));
                    await run.Output.WriteLineAsync($"Loaded {names} on {Human.Count(loaded.Count, "node")}.");
                }
            }

            nodes.ThrowIfFailed();
        });
    }

    private static Command List(Cli cli)
    {
        Argument<string?> name = new("image name")
        {
            Description = "Only show images with this name. Omit the tag to match all tags",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<string[]> only = Nodes();
        var flags = new ListFlags();
        return cli.CreateCommand("ls", "List images on nodes", [name, only, .. flags.Symbols], async run =>
        {
            NodeImageResults nodes = await NodeImageResults.StartAsync(run, run.Get(only) ?? []);
            IReadOnlyList<NodeImagesResult> found = await nodes.ReadAsync(
                run.Client.Images.ListAsync(run.Result.GetValue(name), nodes.Ids, run.Cancellation)
            );
            if (!run.Get(flags.Quiet) && run.Get(flags.Format.Option) is { IsJson: true })
            {
                Json.Write(run.Output, found);
                return;
            }

            Print(run, flags, found);
        });
    }

    private static Command Prune(Cli cli)
    {
        Option<bool> all = new("--all", "-a") { Description = "Also remove images that no service uses in any version" };
        Option<string[]> only = Nodes();
        var flags = new PruneFlags();
        const string Description = "Remove old image versions that no current or previous service revision uses";
        return cli.CreateCommand("prune", Description, [all, only, flags.Force], async run =>
        {
            NodeImageResults nodes = await NodeImageResults.StartAsync(run, run.Get(only) ?? []);
            IReadOnlyList<NodeImagesResult> unused = await nodes.ReadAsync(
                run.Client.Images.ListUnusedAsync(run.Get(all), nodes.Ids, run.Cancellation)
            );
            string[] names = [.. unused.SelectMany(static n => n.Images).Select(GetName).Distinct().Order(StringComparer.Ordinal)];
            if (names.Length == 0)
            {
                await run.Cli.Error.WriteLineAsync("No unused images to remove.");
            }
            else if (await flags.ConfirmAsync(run, $"This will remove these images from the nodes: {string.Join(", ", names)}."))
            {
                foreach (var image in unused.SelectMany(static n => n.Images, static (n, i) => (n.NodeId, Image: i)))
                {
                    await RemoveUnusedAsync(run, nodes, image.NodeId, image.Image);
                }
            }

            nodes.ThrowIfFailed();
        });
    }

    private static string GetName(NodeImage image) => image.Names.Concat(image.Digests).FirstOrDefault() ?? ShortId(image.Id);

    // The engine deletes an image when its last tag is removed, unless a container is using it.
    private static async Task RemoveUnusedAsync(Invocation run, NodeImageResults nodes, string nodeId, NodeImage image)
    {
        foreach (string name in image.Names.Append(image.Id))
        {
            await foreach (NodeImagesResult result in run.Client.Images.RemoveAsync(name, force: false, [nodeId], run.Cancellation))
            {
                if (result.Error.Length > 0)
                {
                    await run.Cli.Error.WriteLineAsync($"{nodes.GetName(nodeId)} did not remove {GetName(image)}: {result.Error}");
                    return;
                }
            }
        }

        await run.Output.WriteLineAsync($"Removed {GetName(image)} from {nodes.GetName(nodeId)}.");
    }

    private static Command Pull(Cli cli)
    {
        Argument<string[]> names = new("image name") { Description = "Image names", Arity = ArgumentArity.OneOrMore };
        Option<string[]> only = Nodes();
        Option<bool> withAuth = new("--with-registry-auth") { Description = "Send your 'docker login' credentials to the nodes" };
        return cli.CreateCommand("pull", "Pull images on nodes ahead of time", [names, only, withAuth], async run =>
        {
            NodeImageResults nodes = await NodeImageResults.StartAsync(run, run.Get(only) ?? []);
            foreach (string name in run.Get(names))
            {
                RegistryCredentials? credentials = run.Get(withAuth)
                    ? await DockerCredentials.FindAsync(name, cancellationToken: run.Cancellation)
                    : null;
                IReadOnlyList<NodeImagesResult> results = await run.Client.Images.PullAsync(name, credentials, nodes.Ids, run.Cancellation);
                if (await nodes.ReadAsync(results.ToAsyncEnumerable()) is { Count: > 0 } pulled)
                {
                    await run.Output.WriteLineAsync($"Pulled {name} on {Human.Count(pulled.Count, "node")}.");
                }
            }

            nodes.ThrowIfFailed();
        });
    }

    private static Command Remove(Cli cli)
    {
        Argument<string[]> names = new("image name") { Description = "Image names or IDs", Arity = ArgumentArity.OneOrMore };
        Option<string[]> only = Nodes();
        Option<bool> force = new("--force", "-f")
        {
            Description = "Also remove images that have other names or are used by stopped containers",
        };
        return cli.CreateCommand("remove", "Remove images from nodes", [names, only, force], async run =>
        {
            NodeImageResults nodes = await NodeImageResults.StartAsync(run, run.Get(only) ?? []);
            foreach (string name in run.Get(names))
            {
                IReadOnlyList<NodeImagesResult> results = await nodes.ReadAsync(
                    run.Client.Images.RemoveAsync(name, run.Get(force), nodes.Ids, run.Cancellation)
                );
                int removed = results.Count(static r => r.Images.Count > 0);
                if (removed == 0 && !nodes.HasFailed)
                {
                    throw new SwarmException(SwarmErrorCode.NotFound, $"no node has image {name}");
                }

                if (removed > 0)
                {
                    await run.Output.WriteLineAsync($"Removed {name} from {Human.Count(removed, "node")}.");
                }
            }

            nodes.ThrowIfFailed();
        });
    }

    // A name can refer to different images on different nodes, so print one row per name and ID.
    private static void Print(Invocation run, ListFlags flags, IReadOnlyList<NodeImagesResult> nodes)
    {
        IGrouping<(string Name, string Id), NodeImage>[] images =
        [
            .. nodes
                .SelectMany(static n => n.Images)
                .SelectMany(static i => i.Names.DefaultIfEmpty("<none>").Select(name => (Name: name, Image: i)))
                .GroupBy(static i => (i.Name, i.Image.Id), static i => i.Image)
                .OrderBy(static g => g.Key.Name, StringComparer.Ordinal),
        ];
        run.PrintList(
            flags,
            [.. images.Select(static g => g.First())],
            static i => i.Id,
            () =>
                TextTable.Of(
                    images,
                    ("Name", static i => i.Key.Name),
                    ("ID", static i => ShortId(i.Key.Id)),
                    ("Created", i => Human.Ago(i.First().CreatedAt, run.Now)),
                    ("Size", static i => Human.Bytes(i.First().Size)),
                    ("Nodes", i => $"{i.Count()}/{nodes.Count}")
                )
        );
    }

    // Match Docker's short IDs: 12 hex digits, without the algorithm prefix.
    private static string ShortId(string id)
    {
        string digits = id[(id.IndexOf(':', StringComparison.Ordinal) + 1)..];
        return digits.Length > 12 ? digits[..12] : digits;
    }
}

/// <summary>Shows upload progress when the output is a terminal.</summary>
/// <param name="cli">The CLI context.</param>
internal sealed class SentBytes(Cli cli) : IProgress<long>, IDisposable
{
    // Carriage return, then the ANSI erase-line sequence.
    private const string Clear = "\r\u001b[K";

    private string _shown = "";

    /// <inheritdoc/>
    public void Report(long value)
    {
        string text = Human.Bytes(value);
        if (cli.IsLive && text != _shown)
        {
            _shown = text;
            cli.Output.Write($"{Clear}Sent {text}");
        }
    }

    /// <summary>Clears the line.</summary>
    public void Dispose()
    {
        if (_shown.Length > 0)
        {
            _shown = "";
            cli.Output.Write(Clear);
        }
    }
}
