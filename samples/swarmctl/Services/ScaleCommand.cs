// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service scale</c> command.</summary>
internal static class ScaleCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Argument<string[]> scales = new("service ID=replicas")
        {
            Description = "Services and their new replica counts, such as web=5",
            Arity = ArgumentArity.OneOrMore,
        };
        var wait = new WaitFlags();
        return cli.CreateCommand("scale", "Scale one or more replicated services", [scales, .. wait.Symbols], async run =>
        {
            // Validate every argument first, so that a typo doesn't leave only some services scaled.
            (string Name, ulong Replicas)[] desired = [.. run.Get(scales).Select(Read)];
            var services = new List<Service>();
            foreach ((string name, ulong replicas) in desired)
            {
                services.Add(await run.Client.Services.ResolveAsync(name, run.Cancellation));
                ServiceSpec scaled = services[^1].Spec.Clone();
                SetReplicas(scaled, name, replicas);
                await run.WarnAboutDataAsync(scaled, services[^1].Spec);
            }

            foreach ((Service service, (string name, ulong replicas)) in services.Zip(desired))
            {
                await run.Client.Services.UpdateIfChangedAsync(service, spec => SetReplicas(spec, name, replicas), run.Cancellation);
                await run.Output.WriteLineAsync($"{name} scaled to {replicas}");
                await WarnIfAutoscalingDisabledAsync(run, service);
            }

            await wait.WaitAsync(run, [.. services.Select(static s => s.Id)]);
        });
    }

    /// <summary>Prints a note if a change turned off a service's autoscaling.</summary>
    /// <param name="before">The service before the change.</param>
    /// <returns>A task that completes when any note has been printed.</returns>
    public static async Task WarnIfAutoscalingDisabledAsync(Invocation run, Service before)
    {
        if (
            ScalingFlags.FindRange(before.Spec) is { } range
            && ScalingFlags.FindRange((await run.Client.Services.ResolveAsync(before.Id, run.Cancellation)).Spec) is null
        )
        {
            string name = before.Spec.Annotations.Name;
            await run.Cli.Error.WriteLineAsync(
                $"autoscaling is now disabled for {name}. To re-enable it: swarmctl service update {name} --replicas {range}"
            );
        }
    }

    private static (string Name, ulong Replicas) Read(string text)
    {
        int separator = text.LastIndexOf('=');
        ulong replicas = 0;
        bool ok =
            separator > 0 && ulong.TryParse(text.AsSpan(separator + 1), NumberStyles.None, CultureInfo.InvariantCulture, out replicas);
        Cli.Require(ok, $"invalid argument \"{text}\": use SERVICE=REPLICAS, such as web=5");
        return (text[..separator], replicas);
    }

    private static void SetReplicas(ServiceSpec spec, string name, ulong replicas) =>
        Cli.Require(
            ServiceSpecMapper.TrySetReplicas(spec, replicas),
            $"service {name} cannot be scaled because it is global: it runs one task per node"
        );
}
