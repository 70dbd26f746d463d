// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Describes a run: a program that starts at most once, and has a result. Start with <see cref="Image"/> or <see cref="Process"/>.</summary>
public class RunBuilder : WorkloadBuilder
{
    internal RunBuilder()
        : base(lifetime: TimeSpan.FromMinutes(10)) { }

    internal IReadOnlyList<string> CollectedPaths { get; set; } = [];

    internal TimeSpan? TimeLimit { get; set; }

    internal long OutputLimit { get; set; } = DefaultMaxOutput;

    internal bool HasOpenInput { get; set; }

    internal bool HasInput => Inputs.Sources.Count > 0 || !Inputs.StandardInput.IsEmpty;

    /// <inheritdoc cref="Sandbox.Image"/>
    public static ContainerRunBuilder Image(string image) => ForImage(new ContainerRunBuilder(), image);

    /// <inheritdoc cref="Sandbox.Process"/>
    public static RunBuilder Process(string program, params string[] arguments) => ForProcess(new RunBuilder(), program, arguments);

    internal SandboxSpec Build(bool hasId)
    {
        ServiceBuilder builder = ServiceBuilder.From(Template);
        if (TimeLimit is not null || !Template.Annotations.Labels.ContainsKey(TaskSettings.TimeoutLabel.Name))
        {
            builder.Timeout(TimeLimit ?? DefaultTimeout);
        }

        SandboxSpec spec = Build(builder);
        spec.IsRun = true;
        spec.CollectedPaths.Add(CollectedPaths);
        TaskSettings.MaxOutputLabel.Set(spec.Labels, OutputLimit);

        // A run without an ID is held even without input, so that it never starts after its only caller has given up.
        if (HasInput || !hasId)
        {
            TaskSettings.HoldLabel.Set(spec.Labels, true);
        }

        if (HasOpenInput)
        {
            TaskSettings.OpenInputLabel.Set(spec.Labels, true);
        }

        return spec;
    }
}
