// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.Unix;

namespace Swarm.Runtime.Process;

/// <summary>A task's on-disk record, which the executor uses to find its processes and verify their identity.</summary>
internal sealed record TaskRecord
{
    /// <summary>The current format version. Records with any other version are rejected.</summary>
    public const int CurrentFormat = 1;

    private const string TemporarySuffix = ".tmp";

    public int Format { get; init; } = CurrentFormat;

    public required string TaskId { get; init; }

    public required int StopSignal { get; init; }

    public required TimeSpan StopGrace { get; init; }

    /// <summary>Gets the directory that holds the task's secrets and configs.</summary>
    public required string DependencyDirectory { get; init; }

    /// <summary>Gets the user assigned by <see cref="ServiceUsers"/>, if any.</summary>
    public ServiceUser? ServiceUser { get; init; }

    /// <summary>Gets the path of the task's cgroup, if any.</summary>
    public string? Cgroup { get; init; }

    /// <summary>Gets whether the task is standalone (has no service) and must never rerun, even after a power failure.</summary>
    public bool IsStandalone { get; init; }

    /// <summary>Gets the working directory from the specification, or null for the default.</summary>
    public string? WorkingDirectory { get; init; }

    /// <summary>Gets the working directory's inode at prepare time, used to detect whether the task has replaced the directory.</summary>
    public ulong WorkingDirectoryInode { get; init; }

    /// <summary>Gets the byte limit for each captured stream, or null if output is only logged.</summary>
    public long? MaxOutputBytes { get; init; }

    /// <summary>Gets the task's CPU limit in CPUs, or null if it has none.</summary>
    public double? CpuLimit { get; init; }

    /// <summary>Gets the boot ID at the time the supervisor started, or null if it has not started.</summary>
    public string? BootId { get; init; }

    public int SupervisorPid { get; init; }

    public ulong SupervisorStartTime { get; init; }

    /// <summary>Gets the per-service user, or null if the task does not run as one.</summary>
    public UserAccount? FindServiceUser(TaskDirectory directory) =>
        ServiceUser is null ? null : UserAccount.OfService(ServiceUser.Id, directory);

    /// <summary>Reads a record. Returns null if there is none.</summary>
    /// <exception cref="IOException">The record cannot be read.</exception>
    /// <exception cref="InvalidDataException">The record is corrupt or has an unknown format.</exception>
    public static TaskRecord? Load(string path)
    {
        if (FileStatus.Get(path).Kind == FileKind.None)
        {
            return null;
        }

        try
        {
            TaskRecord? record = JsonSerializer.Deserialize(File.ReadAllBytes(path), TaskRecordJson.Default.TaskRecord);
            return record?.Format == CurrentFormat
                ? record
                : throw new InvalidDataException($"{path} has a format that this version does not support");
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{path} is corrupt: {e.Message}", e);
        }
    }

    /// <summary>Reads a standalone task's start record that was flushed, but whose rename was lost in a power failure.</summary>
    public static TaskRecord? LoadFromTemporaryFile(string path)
    {
        try
        {
            TaskRecord? record = FileStatus.Get(path + TemporarySuffix).Kind == FileKind.Regular ? Load(path + TemporarySuffix) : null;
            return record is { IsStandalone: true } && record.IsFromEarlierBoot() ? record : null;
        }
        catch (InvalidDataException)
        {
            // The flush did not complete, so the command never started.
            return null;
        }
    }

    /// <summary>Checks whether the machine has restarted since the supervisor was started.</summary>
    public bool IsFromEarlierBoot() => BootId is not null && BootId != ProcessTable.BootId;

    /// <summary>Writes the record atomically.</summary>
    public void Save(string path, bool flushToDisk = true)
    {
        string temporary = path + TemporarySuffix;
        using (
            var file = new FileStream(
                temporary,
                new FileStreamOptions
                {
                    Mode = FileMode.Create,
                    Access = FileAccess.Write,
                    UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
                }
            )
        )
        {
            JsonSerializer.Serialize(file, this, TaskRecordJson.Default.TaskRecord);
            file.Flush(flushToDisk);
        }

        File.Move(temporary, path, overwrite: true);
    }
}

/// <summary>Serializes records without reflection.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(TaskRecord))]
internal sealed partial class TaskRecordJson : JsonSerializerContext;
