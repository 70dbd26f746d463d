// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Security.Cryptography;
using Google.Protobuf;
using NuGet.Versioning;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Runtime;

namespace Swarm.Hosting;

/// <summary>A service that the application declares, with the version of the declaration. Immutable.</summary>
internal sealed class ServiceDeclaration
{
    /// <summary>
    /// The label of a declared service. It contains the version and a digest of the declared spec. So a manager recognizes a changed
    /// declaration, even if an operator has changed the service.
    /// </summary>
    public const string Label = DeployedReplicas.DeclarationLabel;

    /// <summary>
    /// The label with the start time of the program that wrote the service, in milliseconds since 1970. It exists only where versions do not
    /// decide which program wins.
    /// </summary>
    public const string StartLabel = DeployedReplicas.DeclarationStartLabel;

    // The SDK gives this version to projects that do not set one.
    private const string DefaultVersion = "1.0.0";

    private readonly ServiceSpec _declared;
    private readonly NuGetVersion _version;
    private readonly string _digest;

    /// <summary>Creates a declaration.</summary>
    /// <param name="spec">The spec of the service. It is copied.</param>
    /// <param name="version">The version of the declaration.</param>
    public ServiceDeclaration(ServiceSpec spec, NuGetVersion version)
    {
        _declared = spec.Clone();
        _version = version;
        Spec = spec.Clone();
        Spec.Annotations ??= new Annotations();
        if (Spec.Task is { RuntimeCase: TaskSpec.RuntimeOneofCase.Generic, Generic.Kind: RuntimePlugins.InProcess })
        {
            // The code of the task is part of the program. So the task needs a node whose program has the same version.
            Spec.Task.Placement ??= new Placement();
            Spec.Task.Placement.Constraints.Add($"{ApplicationLabels.ConstraintPrefix}{Name} == {Version}");
        }

        _digest = GetDigest(Spec);
        Spec.Annotations.Labels[Label] = $"{Version} {_digest}";
    }

    /// <summary>Gets the spec to store in the cluster. Do not change it.</summary>
    public ServiceSpec Spec { get; }

    public string Name => Spec.Annotations.Name;

    public string Version => _version.ToNormalizedString();

    /// <summary>Gets the label of a node whose program declares this service. Its value is the version.</summary>
    public string EngineLabel => ApplicationLabels.ServicePrefix + Name;

    /// <summary>Creates a declaration with the same version and a changed spec.</summary>
    /// <param name="change">Creates the new spec from a copy of the spec that the program has declared.</param>
    public ServiceDeclaration With(Func<ServiceSpec, ServiceSpec> change) => new(change(_declared.Clone()), _version);

    /// <summary>Compares the declaration with the service in the cluster.</summary>
    /// <param name="stored">The spec of the service with the same name.</param>
    public DeclarationStatus GetStatus(ServiceSpec stored)
    {
        string[] label = stored.Annotations.Labels.TryGetValue(Label, out string? text) ? text.Split(' ') : [];
        if (label.Length != 2 || !NuGetVersion.TryParse(label[0], out NuGetVersion? version))
        {
            return DeclarationStatus.Foreign;
        }

        int order = _version.CompareTo(version);
        if (order > 0)
        {
            return DeclarationStatus.Newer;
        }

        if (order < 0)
        {
            return DeclarationStatus.Outdated;
        }

        if (label[1] == _digest)
        {
            return DeclarationStatus.Current;
        }

        return DeclarationStatus.Changed;
    }

    /// <summary>
    /// Gets whether the declaration replaces the service in the cluster. A higher version always does. During development, and with the
    /// default version, nobody increases the version. There, the program that was started last wins.
    /// </summary>
    public bool Replaces(ServiceSpec stored, ApplicationStart start) =>
        GetStatus(stored) switch
        {
            DeclarationStatus.Newer => true,
            DeclarationStatus.Changed => IsUnversioned(start) && IsLater(start, stored),
            DeclarationStatus.Outdated => start.IsDevelopment && IsLater(start, stored),
            _ => false,
        };

    /// <summary>Creates the spec that this program writes to the cluster.</summary>
    public ServiceSpec CreateSpec(ApplicationStart start)
    {
        ServiceSpec spec = Spec.Clone();
        if (IsUnversioned(start))
        {
            spec.Annotations.Labels[StartLabel] = start.Time.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
        }

        return spec;
    }

    /// <summary>Replaces all settings of a service by the declared settings, if the declaration wins.</summary>
    public void ApplyTo(ServiceSpec stored, ApplicationStart start = default)
    {
        // Another manager may have updated the service since it was read.
        if (Replaces(stored, start))
        {
            Overwrite(stored, start);
        }
    }

    /// <summary>Checks whether a node has the version of a stored service, and runs or can return.</summary>
    public bool MayHaveCodeOf(Api.Objects.Node node, ServiceSpec stored) =>
        !(node.IsEphemeral() && node.Status?.State == NodeStatus.Types.State.Down)
        && node.Description?.Engine?.Labels.GetValueOrDefault(EngineLabel) == stored.Annotations.Labels[Label].Split(' ')[0];

    /// <summary>Replaces all settings of a service with another version, unless another declaration was written since it was read.</summary>
    public void TakeOver(ServiceSpec stored, ServiceSpec read, ApplicationStart start)
    {
        if (stored.Annotations.Labels.GetValueOrDefault(Label) == read.Annotations.Labels[Label])
        {
            Overwrite(stored, start);
        }
    }

    private void Overwrite(ServiceSpec stored, ApplicationStart start)
    {
        // This counter shows how often an operator has forced a run. Another value would start a run.
        TaskSpec task = BatchJobRuns.IsBatchJob(Spec) ? Spec.Task.WithForceUpdate(stored.Task.ForceUpdate) : Spec.Task;
        ServiceSpec deployed = BatchJobSchedule.KeepPause(DeployedReplicas.Deploy(CreateSpec(start), stored), stored);
        stored.Annotations = deployed.Annotations;
        stored.Task = task;
        stored.Endpoint = Spec.Endpoint;
        stored.Update = Spec.Update;
        stored.Rollback = Spec.Rollback;
        switch (Spec.ModeCase)
        {
            case ServiceSpec.ModeOneofCase.Replicated:
                stored.Replicated = deployed.Replicated;
                break;
            case ServiceSpec.ModeOneofCase.Global:
                stored.Global = Spec.Global;
                break;
            case ServiceSpec.ModeOneofCase.ReplicatedJob:
                stored.ReplicatedJob = Spec.ReplicatedJob;
                break;
            case ServiceSpec.ModeOneofCase.GlobalJob:
                stored.GlobalJob = Spec.GlobalJob;
                break;
        }
    }

    private bool IsUnversioned(ApplicationStart start) => start.IsDevelopment || Version == DefaultVersion;

    // A program that starts now needs no clock. But a worker with old code can become a manager after weeks, and must not win then.
    private static bool IsLater(ApplicationStart start, ServiceSpec stored) =>
        start.IsNow
        || !long.TryParse(stored.Annotations.Labels.GetValueOrDefault(StartLabel), CultureInfo.InvariantCulture, out long other)
        || start.Time.ToUnixTimeMilliseconds() > other;

    private static string GetDigest(ServiceSpec spec)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true) { Deterministic = true })
        {
            spec.WriteTo(output);
        }

        return Convert.ToHexStringLower(SHA256.HashData(bytes.ToArray()).AsSpan(0, 8));
    }
}

/// <summary>The start of the program that declares services.</summary>
/// <param name="Time">The time of the start.</param>
/// <param name="IsNow">True during the start. False if the node becomes a manager later.</param>
/// <param name="IsDevelopment">True if the program runs in the environment Development.</param>
internal readonly record struct ApplicationStart(DateTimeOffset Time, bool IsNow, bool IsDevelopment);

/// <summary>The relation between a declared service and the service with the same name in the cluster.</summary>
internal enum DeclarationStatus
{
    /// <summary>The cluster has the declared service, with this version and this spec. An operator may have changed it since
    /// then.</summary>
    Current,

    /// <summary>The declaration has a higher version, so it replaces the spec in the cluster.</summary>
    Newer,

    /// <summary>The cluster has the service of a higher version.</summary>
    Outdated,

    /// <summary>The declaration has the same version as the service in the cluster, but another spec.</summary>
    Changed,

    /// <summary>No program declared the service in the cluster.</summary>
    Foreign,
}
