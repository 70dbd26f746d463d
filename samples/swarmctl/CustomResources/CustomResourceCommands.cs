// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Core;
using JsonKind = Swarm.Core.ResourceKind<System.Text.Json.Nodes.JsonNode, System.Text.Json.Nodes.JsonNode>;
using JsonResource = Swarm.Core.CustomResource<System.Text.Json.Nodes.JsonNode, System.Text.Json.Nodes.JsonNode>;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl resource</c> commands.</summary>
internal static class CustomResourceCommands
{
    public static Command Build(Cli cli) => Cli.CreateGroup("resource", "Manage custom resources", Inspect(cli), List(cli), Remove(cli));

    private static Command Inspect(Cli cli)
    {
        Argument<string> kind = KindArgument();
        Argument<string[]> names = NamesArgument();
        return cli.CreateCommand("inspect", "Print custom resources with their spec and status, as JSON", [kind, names], run =>
            run.ForEachAsync(names, async name =>
            {
                JsonResource resource = await run.Client.Resources.FindAsync(ToKind(run.Get(kind)), name, run.Cancellation)
                    ?? throw new SwarmException(SwarmErrorCode.NotFound, $"{run.Get(kind)} {name} not found");

                // The spec and status bypass Struct, which would round their 64-bit integers.
                JsonNode json = JsonNode.Parse(Json.FormatLine(Summarize(run.Get(kind), resource)))!;
                json["spec"] = resource.Spec;
                json["status"] = resource.Status;
                run.Output.WriteLine(json.ToString());
            })
        );
    }

    private static Command List(Cli cli)
    {
        var only = new Argument<string?>("kind") { Description = "The kind to list. Default: all kinds", Arity = ArgumentArity.ZeroOrOne };
        var flags = new ListFlags();
        flags.Quiet.Description = "Only display names";
        return cli.CreateCommand("ls", "List custom resources", [only, .. flags.Symbols], async run =>
        {
            IReadOnlyList<string> kinds = run.Result.GetValue(only) is { } one
                ? [one]
                : await run.Client.Resources.ListKindsAsync(run.Cancellation);
            List<Struct> rows = [];
            foreach (string kind in kinds)
            {
                rows.AddRange((await run.Client.Resources.ListAsync(ToKind(kind), run.Cancellation)).Select(r => Summarize(kind, r)));
            }

            run.PrintList(flags, rows, Field("name"), () =>
                TextTable.Of(rows, ("Kind", Field("kind")), ("Name", Field("name")), ("State", Field("state")), ("Error", Field("error")))
            );
        });
    }

    private static Command Remove(Cli cli)
    {
        Argument<string> kind = KindArgument();
        Argument<string[]> names = NamesArgument();
        var force = new Option<bool>("--force", "-f") { Description = "Skip the reconciler's cleanup, leaving behind whatever it created" };
        return cli.CreateCommand("remove", "Remove custom resources once their reconciler has cleaned up", [kind, names, force], run =>
            run.ForEachAsync(names, async name =>
            {
                await run.Client.Resources.RemoveAsync(ToKind(run.Get(kind)), name, run.Get(force), run.Cancellation);
                run.Output.WriteLine(name);
                if (await run.Client.Resources.FindAsync(ToKind(run.Get(kind)), name, run.Cancellation) is { IsDeleting: true })
                {
                    await run.WarnAsync([$"{name} remains until its reconciler has cleaned up. Check with 'swarmctl resource ls'"]);
                }
            })
        );
    }

    private static Argument<string> KindArgument() => new("kind") { Description = "The resource kind, such as tenant" };

    private static Argument<string[]> NamesArgument() =>
        new("name") { Description = "One or more resource names", Arity = ArgumentArity.OneOrMore };

    private static Func<Struct, string> Field(string name) => row => row.Fields[name].StringValue;

    private static JsonKind ToKind(string name)
    {
        try
        {
            return new JsonKind(name, ResourceJson.Default);
        }
        catch (ArgumentException e)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{name}' is not a custom resource kind. 'swarmctl resource ls' lists those; a manager feature's data is read through its own API",
                e
            );
        }
    }

    private static Struct Summarize(string kind, JsonResource resource) =>
        Structs.Of(
            ("id", Structs.Text(resource.Id)),
            ("kind", Structs.Text(kind)),
            ("name", Structs.Text(resource.Name)),
            ("generation", Value.ForNumber(resource.Generation)),
            ("observedGeneration", Value.ForNumber(resource.ObservedGeneration)),
            ("state", Structs.Text(GetState(resource))),
            ("error", Structs.Text(resource.Error ?? ""))
        );

    private static string GetState(JsonResource resource) =>
        resource switch
        {
            { IsDeleting: true } => "deleting",
            { Error: not null } => "failing",
            _ => resource.ObservedGeneration == resource.Generation ? "reconciled" : "pending",
        };
}

[JsonSerializable(typeof(JsonNode))]
internal sealed partial class ResourceJson : JsonSerializerContext;
