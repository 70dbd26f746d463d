// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags that reserve and limit resources.</summary>
internal sealed class ResourceFlags
{
    private readonly Option<long?> _cpuLimit = Flag.Value("--cpu-limit", "CPU limit in cores, such as 0.5", "cores", SpecParser.ParseCpus);

    private readonly Option<long?> _cpuReservation = Flag.Value(
        "--cpu-reservation",
        "CPU reservation in cores, such as 0.5",
        "cores",
        SpecParser.ParseCpus
    );

    private readonly Option<long?> _memoryLimit = Flag.Value(
        "--memory-limit",
        "Memory limit, such as 512m",
        "bytes",
        SpecParser.ParseBytes
    );

    private readonly Option<long?> _memoryReservation = Flag.Value(
        "--memory-reservation",
        "Memory reservation, such as 512m",
        "bytes",
        SpecParser.ParseBytes
    );

    private readonly Option<GenericResource[]> _generic = Generic(
        "--generic-resources",
        "Generic resources to reserve, such as gpu=2,ssd=1"
    );

    private readonly Option<GenericResource[]> _addedGeneric = Generic(
        "--generic-resource-add",
        "Add or update reserved generic resources, such as gpu=2"
    );

    private readonly Option<string[]> _removedGeneric = Flag.Texts("--generic-resource-rm", "Remove reserved generic resources", "name");

    private readonly Option<long?> _swap = Flag.Value(
        "--memory-swap",
        "Swap in addition to the memory limit, such as 512m (-1 for no limit)",
        "bytes",
        ReadSwap
    );

    private readonly Option<long?> _swappiness = Flag.Value(
        "--memory-swappiness",
        "Container memory swappiness (0 to 100)",
        "number",
        static t => Parse.Number(t, 0, 100)
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Option> All => [_cpuLimit, _cpuReservation, _memoryLimit, _memoryReservation, _generic, .. ContainerOnly];

    /// <summary>Gets the update-only flags that add or remove individual values.</summary>
    public IEnumerable<Option> Edits => [_addedGeneric, _removedGeneric];

    /// <summary>Gets the flags that only containers support.</summary>
    public IEnumerable<Option> ContainerOnly => [_swap, _swappiness];

    /// <summary>Applies the resource flags to a task spec.</summary>
    /// <param name="result">The parsed command line.</param>
    public void Apply(ParseResult result, TaskSpec spec)
    {
        if (!All.Concat(Edits).Any(result.IsSet))
        {
            return;
        }

        ResourceRequirements resources = spec.Resources ??= new ResourceRequirements();
        if (result.GetValue(_cpuLimit) is { } cpuLimit)
        {
            (resources.Limits ??= new Resources()).NanoCpus = cpuLimit;
        }

        if (result.GetValue(_memoryLimit) is { } memoryLimit)
        {
            (resources.Limits ??= new Resources()).MemoryBytes = memoryLimit;
        }

        if (result.GetValue(_cpuReservation) is { } cpu)
        {
            (resources.Reservations ??= new Resources()).NanoCpus = cpu;
        }

        if (result.GetValue(_memoryReservation) is { } memory)
        {
            (resources.Reservations ??= new Resources()).MemoryBytes = memory;
        }

        if (result.IsSet(_generic))
        {
            SpecFlags.Replace(
                (resources.Reservations ??= new Resources()).Generic,
                result.GetValue(_generic)!.Select(static g => g.Clone())
            );
        }

        if (result.GetValue(_addedGeneric) is { Length: > 0 } || result.GetValue(_removedGeneric) is { Length: > 0 })
        {
            SpecFlags.Edit(
                (resources.Reservations ??= new Resources()).Generic,
                result.GetValue(_removedGeneric),
                result.GetValue(_addedGeneric),
                KindOf
            );
        }

        resources.SwapBytes = result.GetValue(_swap) ?? resources.SwapBytes;
        resources.MemorySwappiness = result.GetValue(_swappiness) ?? resources.MemorySwappiness;
    }

    private static Option<GenericResource[]> Generic(string name, string description) =>
        Flag.Many(name, description, "resources", static text => text.Split(',').Select(FlagText.ParseGenericResource));

    private static string KindOf(GenericResource resource) => resource.DiscreteResourceSpec?.Kind ?? resource.NamedResourceSpec?.Kind ?? "";

    private static long ReadSwap(string text) => text == "-1" ? -1 : SpecParser.ParseBytes(text);
}
