// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Compose;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl stack deploy</c> command.</summary>
internal static class StackDeployCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Argument<string> name = new("stack") { Description = "Stack name, used as the prefix of its service names" };
        var files = new ComposeFlags();
        var wait = new WaitFlags();
        Option<bool> prune = new("--prune")
        {
            Description = "Remove services, networks, secrets and configs that are no longer in the Compose file",
        };
        Option<bool> twoWriters = new("--allow-two-writers")
        {
            Description = "Allow a service to write to the volume of a running service that is no longer in the Compose file",
        };
        Option<bool> onlyPlan = new("--dry-run") { Description = "Only print what would change" };
        Option<string?> resolve = Flag.OneOf(
            "--resolve-image",
            "When to query registries for image digests so that all nodes run the same image (default always)",
            "always",
            "changed",
            "never"
        );
        Option<bool> withAuth = new("--with-registry-auth")
        {
            Description = "Send your 'docker login' credentials to the nodes so that they can pull the images",
        };
        Symbol[] symbols = [name, .. files.Symbols, prune, twoWriters, onlyPlan, resolve, withAuth, .. wait.Symbols];
        return cli.CreateCommand("deploy", "Create or update a stack from a Compose file", symbols, async run =>
        {
            Stack stack = ComposeFile.Load(run.Get(name), files.GetFiles(run), files.GetOptions(run));
            await WarnAsync(run, stack.Warnings.Select(static w => w.ToString()));
            var writer = new ChangeWriter(run.Output);
            DeployedStack deployed = await run.Client.GetStackAsync(stack.Name, run.Cancellation);
            IReadOnlyList<StackChange> plan = StackPlan.Create(stack, deployed, run.Get(prune), run.Get(twoWriters));
            await WarnAboutDataAsync(run, stack, deployed, plan);
            if (run.Get(onlyPlan))
            {
                WritePlan(run.Output, plan);
                writer.WriteSummary(stack, plan);
                return;
            }

            string? mode = run.Get(resolve);
            var options = new StackDeployOptions
            {
                Prune = run.Get(prune),
                AllowTwoWriters = run.Get(twoWriters),
                Images = mode == "never" ? null : run.Cli.Images,
                ResolveUnchangedImages = mode != "changed",
                WithRegistryCredentials = run.Get(withAuth),
                Progress = writer,
            };
            StackDeployment deployment = await DeployAsync(run, stack, options, writer);
            writer.WriteSummary(stack, deployment.Changes);
            await WarnAsync(run, deployment.Warnings);
            await WarnAsync(run, FindDisabledAutoscaling(stack, deployment));
            await wait.WaitAsync(run, [.. deployment.Services.Select(static s => s.Id)], deployment.IsUnchanged);
            if (deployment.Remaining.Count > 0)
            {
                await WarnAsync(run, await run.Client.PruneStackAsync(stack, writer, run.Cancellation));
            }
        });
    }

    private static async Task<StackDeployment> DeployAsync(Invocation run, Stack stack, StackDeployOptions options, ChangeWriter writer)
    {
        try
        {
            return await run.Client.DeployStackAsync(stack, options, run.Cancellation);
        }
        catch (SwarmException) when (writer.HasChanged)
        {
            await run.Cli.Error.WriteLineAsync($"Stack {stack.Name} was only partially deployed. Fix the problem and rerun the command.");
            throw;
        }
    }

    private static async Task WarnAboutDataAsync(Invocation run, Stack stack, DeployedStack deployed, IReadOnlyList<StackChange> plan)
    {
        StackChange[] changes = [.. plan.Where(static change => change.Kind == ObjectKind.Service)];
        string[] removed = [.. changes.Where(static change => change.Action == StackAction.Remove).Select(static change => change.Name)];
        Dictionary<string, ServiceSpec> storedById = deployed.Services.ToDictionary(static s => s.Id, static s => s.Spec);
        Dictionary<string, ServiceSpec> desired = stack.Services.ToDictionary(static s => s.Annotations.Name);
        foreach (StackChange change in changes)
        {
            ServiceSpec? stored = storedById.GetValueOrDefault(change.Id);
            if (change.Action == StackAction.Remove)
            {
                await run.WarnAsync(await run.Client.Services.FindAnonymousVolumesAsync(change.Id, run.Cancellation));
                continue;
            }

            // The file's spec lacks the stored spec's resolved IDs, so rely on the plan to tell whether it changed.
            ServiceSpec spec = change.Action == StackAction.Keep ? stored! : desired[change.Name];
            await run.WarnAsync(await run.Client.Services.FindDataRisksAsync(spec, stored, removed, stack.Services, run.Cancellation));
        }
    }

    private static void WritePlan(TextWriter output, IEnumerable<StackChange> plan)
    {
        foreach (StackChange change in plan.Where(static change => change.Action != StackAction.Keep))
        {
            // Secret data can't be read back, so only the managers can tell whether it changed.
            bool isUnknown = change is { Kind: ObjectKind.Secret, Action: StackAction.Update };
            string action = $"{change.Action} {change.Kind}".ToLowerInvariant();
            string detail = change.Detail.Length > 0 ? $": {change.Detail}" : "";
            output.WriteLine($"Would {action} {change.Name}{(isUnknown ? " and its services, if its data has changed" : detail)}");
        }
    }

    // Redeploying an unchanged autoscaling range doesn't override a manually set replica count.
    private static IEnumerable<string> FindDisabledAutoscaling(Stack stack, StackDeployment deployment) =>
        from spec in stack.Services
        let name = spec.Annotations.Name
        let range = ScalingFlags.FindRange(spec)
        where range is not null && deployment.Services.Any(s => s.Spec.Annotations.Name == name && ScalingFlags.FindRange(s.Spec) is null)
        select $"autoscaling is disabled for {name} because its replica count was set manually. To re-enable it: swarmctl service update "
            + $"{name} --replicas {range}";

    private static async Task WarnAsync(Invocation run, IEnumerable<string> warnings)
    {
        foreach (string warning in warnings)
        {
            await run.Cli.Error.WriteLineAsync("Warning: " + warning);
        }
    }

    // Prints each change, skipping unchanged objects.
    private sealed class ChangeWriter(TextWriter output) : IProgress<StackChange>
    {
        private bool _hasReported;

        public bool HasChanged { get; private set; }

        public void Report(StackChange value)
        {
            if (value.Action != StackAction.Keep)
            {
                // Service updates are reported before the managers accept them, so one doesn't count until the next report.
                HasChanged |= _hasReported || value is not { Kind: ObjectKind.Service, Action: StackAction.Update };
                _hasReported = true;
                output.WriteLine(value);
            }
        }

        public void WriteSummary(Stack stack, IReadOnlyList<StackChange> changes)
        {
            if (changes.All(static c => c.Action == StackAction.Keep))
            {
                output.WriteLine($"Stack {stack.Name} has not changed");
            }
        }
    }
}
