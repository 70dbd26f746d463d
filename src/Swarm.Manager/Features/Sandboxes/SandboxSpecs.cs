// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Validates and compares sandbox specs. The task itself is validated when it is created.</summary>
internal static class SandboxSpecs
{
    private const int MaxNameLength = 256;
    private const int MaxSpecBytes = 256 << 10;
    private const int MaxLabelBytes = 4 << 10;
    private const int MaxClaimBytes = 16 << 10;
    private const int MaxPoolSize = 10_000;
    private const int MaxDays = 30;

    public static void Validate(CreateSandboxRequest request)
    {
        if (request is not { Id.Length: 0, Spec.IsRun: true })
        {
            ValidateName(SandboxOwners.GetOwnId(request.Id), "ID");
        }

        Require(!request.IsRestored || request.HasSnapshotId, "only a snapshot can be restored");
        if (request.SourceCase is CreateSandboxRequest.SourceOneofCase.Pool or CreateSandboxRequest.SourceOneofCase.SnapshotId)
        {
            ValidateName(request.Pool + request.SnapshotId, request.HasPool ? "pool name" : "snapshot ID");
            Require(request.CalculateSize() <= MaxClaimBytes, $"a claim's labels and variables cannot exceed {MaxClaimBytes} bytes");
            Require(!request.Labels.Any(IsSetting), "the label prefix 'swarm.ext.v1.' is reserved. Choose another name");
        }
        else
        {
            Validate(request.Spec);
            Require(request.Labels.Count + request.Variables.Count == 0, "only a claim can add labels and variables");
            Require(
                request.Id.Length > 0 || request.Spec.Labels.ContainsKey(TaskSettings.HoldLabel.Name),
                "a run without an ID must be held"
            );
        }
    }

    public static void Validate(SetSandboxPoolRequest request)
    {
        ValidateName(request.Name, "pool name");
        Validate(request.Spec);
        Require(request.ImageVersion.Length <= MaxNameLength, $"the image version cannot exceed {MaxNameLength} characters");
        Require(request.Size <= MaxPoolSize, $"the pool size is {request.Size}, but the maximum is {MaxPoolSize}");
        Require(!request.Spec.IsRun, "a pool cannot contain runs. Claim a sandbox and call ExecAsync instead");
        Require(
            !request.Spec.Labels.ContainsKey(TaskSettings.HoldLabel.Name),
            "a pool cannot have input files. Add them to the image, or upload them after you claim a sandbox"
        );
    }

    public static void ValidateDuration(Duration? duration, string name)
    {
        TimeSpan value = duration.OrDefault(TimeSpan.Zero);
        Require(value > TimeSpan.Zero && value.TotalDays <= MaxDays, $"the {name} must be positive and at most {MaxDays} days");
    }

    /// <summary>Hashes what must match when an ID is reused: everything but durations, user labels and registry credentials.</summary>
    public static string Hash(SandboxSpec spec) => Hash("", spec, spec.Labels.Where(IsSetting));

    /// <summary>
    /// Hashes the settings that pool instances are created with. Durations are excluded because they apply only once an instance is
    /// claimed.
    /// </summary>
    public static string Hash(SetSandboxPoolRequest pool) => Hash(pool.Name + pool.ImageVersion, pool.Spec, pool.Spec.Labels);

    /// <summary>Gets whether a spec is the one that a workspace was created with, apart from the image that it has been given since.</summary>
    public static bool HasNewImage(SandboxRecord record, SandboxSpec spec) =>
        record.OriginalImage.Length > 0
        && spec.Task.Container?.Image == record.Info.Image
        && Hash(spec.WithTask(spec.Task.WithContainer(spec.Task.Container.WithImage(record.OriginalImage)))) == record.SpecHash;

    public static SandboxSpec GetLimits(SandboxSpec spec) =>
        new()
        {
            Lifetime = spec.Lifetime,
            IsLifetimeChosen = spec.IsLifetimeChosen,
            PlacementTimeout = spec.PlacementTimeout,
            StartTimeout = spec.StartTimeout,
            LostAfter = spec.LostAfter,
            IdleTimeout = spec.SuspendAfter is null ? null : spec.IdleTimeout,
        };

    /// <summary>Gets whether a sandbox's lifetime is the one that clients fill in. Earlier versions don't say who chose it.</summary>
    public static bool HasDefaultLifetime(SandboxSpec spec) =>
        !spec.IsLifetimeChosen && spec.Lifetime.ToTimeSpan() == TaskSettings.DefaultLifetime;

    public static Dictionary<string, string> GetUserLabels(SandboxSpec spec) => spec.Labels.Where(static l => !IsSetting(l)).ToDictionary();

    public static string GetImage(SandboxSpec spec) =>
        UntrustedText.Truncate(spec.Task.Container?.Image ?? spec.Task.GetProcess()?.Command ?? "", 2 * MaxNameLength);

    private static bool IsSetting(KeyValuePair<string, string> label) => label.Key.StartsWith("swarm.ext.v1.", StringComparison.Ordinal);

    private static string Hash(string pool, SandboxSpec spec, IEnumerable<KeyValuePair<string, string>> labels)
    {
        TaskSpec task = SpecNormalizer.WithoutPullOptions(spec.Task)!.Clone();
        Sort(task.Placement?.Constraints, static constraint => constraint);
        Sort(task.Container?.Env, GetVariableName);
        if (task.GetProcess() is { } process)
        {
            Sort(process.Env, GetVariableName);
            task.Generic.Payload.Value = process.ToByteString();
        }

        var identity = new SandboxSpec
        {
            Task = task,
            Labels = { labels.ToDictionary() },
            InputHash = spec.InputHash,
            IsRun = spec.IsRun,
            SuspendAfter = spec.SuspendAfter is null ? null : new Duration(),
        };
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true) { Deterministic = true })
        {
            output.WriteString(pool);
            identity.WriteTo(output);
        }

        return SandboxRecords.Hash(bytes.ToArray());
    }

    private static string GetVariableName(string variable) => variable.Split('=', 2)[0];

    // The sort is stable, because the last value of a repeated variable wins.
    private static void Sort(IList<string>? items, Func<string, string> getKey)
    {
        string[] sorted = [.. (items ?? []).OrderBy(getKey, StringComparer.Ordinal)];
        for (int i = 0; i < sorted.Length; i++)
        {
            items![i] = sorted[i];
        }
    }

    private static void Validate(SandboxSpec? spec)
    {
        Require(spec?.Task is not null, "the request needs a spec with a task");
        int bytes = spec.CalculateSize();
        Require(bytes <= MaxSpecBytes, $"the spec is {bytes} bytes, which exceeds the limit of {MaxSpecBytes}. Pass large values as files");
        var labels = new Annotations { Labels = { spec.Labels } };
        labels.Labels.Remove(AllowedDomains.Label); // It has its own limit.
        int labelBytes = labels.CalculateSize();
        Require(labelBytes <= MaxLabelBytes, $"the labels total {labelBytes} bytes, which exceeds the limit of {MaxLabelBytes}");
        ValidateDuration(spec.Lifetime, "lifetime");
        ValidateDuration(spec.PlacementTimeout, "placement timeout");
        ValidateDuration(spec.StartTimeout, "start timeout");
        ValidateDuration(spec.LostAfter, "lost-node timeout");
        if (spec.IdleTimeout is not null)
        {
            Require(!spec.IsRun, "a run cannot have an idle timeout");
            ValidateDuration(spec.IdleTimeout, "idle timeout");
        }

        ValidateSuspension(spec);
        string[] required = spec.IsRun ? [TaskSettings.TimeoutLabel.Name, TaskSettings.MaxOutputLabel.Name] : [];
        foreach (string label in required)
        {
            Require(spec.Labels.ContainsKey(label), $"a run needs the label {label}");
        }
    }

    private static void ValidateSuspension(SandboxSpec spec)
    {
        foreach (string label in WorkspaceTasks.Labels.Append(TaskSettings.SuspendableLabel.Name))
        {
            Require(!spec.Labels.ContainsKey(label), $"only managers can set the label {label}");
        }

        if (spec.SuspendAfter is null)
        {
            return;
        }

        ValidateDuration(spec.SuspendAfter, "idle time before a suspension");
        Require(!spec.IsRun && spec.Task.Container is not null, "only a sandbox in a container can be suspended. Remove SuspendWhenIdle");
        ContainerSpec container = spec.Task.Container;
        string? conflict = spec.Task switch
        {
            _ when ContainerSettings.GetMemoryDirectories(container) is not null => "InMemory, whose files would be lost",
            _ when container.Mounts.Any(static mount => mount.Type == Mount.Types.Type.Cluster) => "a cluster volume",
            { Networks.Count: > 0 } => "a network. Use ConnectAsync to reach its ports",
            { Resources.Reservations.Generic.Count: > 0 } => "a generic resource, such as a GPU",
            _ => null,
        };
        Require(conflict is null, $"SuspendWhenIdle cannot be combined with {conflict}");
    }

    private static void ValidateName(string value, string name) =>
        Require(
            UntrustedText.IsPrintable(value, MaxNameLength),
            $"the {name} must have 1 to {MaxNameLength} characters and no control characters"
        );

    private static void Require([DoesNotReturnIf(false)] bool condition, string message)
    {
        if (!condition)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
