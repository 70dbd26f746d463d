// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.Unix;

namespace Swarm.Runtime.Process;

/// <summary>The record of a task on disk. The executor uses it to find the processes of the task and to verify their identity.</summary>
internal sealed record TaskRecord
{
    /// <summary>The format version of this record. Records with another version cannot be read.</summary>
    public const int CurrentFormat = 1;

    private const string TemporarySuffix = ".tmp";

    public int Format { get; init; } = CurrentFormat;

    public required string TaskId { get; init; }

    public required int StopSignal { get; init; }

    public required TimeSpan StopGrace { get; init; }

    /// <summary>The directory of the secrets and configs.</summary>
    public required string DependencyDirectory { get; init; }

    /// <summary>The user from <see cref="ServiceUsers"/>. Null if the task has another user.</summary>
    public ServiceUser? ServiceUser { get; init; }

    /// <summary>The cgroup of the task. Null for none.</summary>
    public string? Cgroup { get; init; }

    /// <summary>Whether the task has no service, and so must not start again even after a power failure.</summary>
    public bool IsStandalone { get; init; }

    /// <summary>The working directory from the specification. Null for the task's own directory.</summary>
    public string? WorkingDirectory { get; init; }

    /// <summary>The working directory's inode at prepare time, which reveals if the task has replaced it.</summary>
    public ulong WorkingDirectoryInode { get; init; }

    /// <summary>The limit for each captured stream. Null if the output only goes to the log.</summary>
    public long? MaxOutputBytes { get; init; }

    /// <summary>The id of the boot during which the supervisor was started. Null if it was not started.</summary>
    public string? BootId { get; init; }

    public int SupervisorPid { get; init; }

    public ulong SupervisorStartTime { get; init; }

    /// <summary>Gets the user of the task's service. Null if the task has another user.</summary>
    public UserAccount? FindServiceUser(TaskDirectory directory) =>
        ServiceUser is null ? null : UserAccount.OfService(ServiceUser.Id, directory);

    /// <summary>Reads a record. Returns null if there is none.</summary>
    /// <exception cref="IOException">The record cannot be read.</exception>
    /// <exception cref="InvalidDataException">The record is damaged or has an unknown format.</exception>
    public static TaskRecord? Load(string path)
    {
        if (FileStatus.Get(path).Kind == FileKind.None)
        {
            return null;
        }

        try
        {
            TaskRecord? record = JsonSerializer.Deserialize(File.ReadAllBytes(path), TaskRecordJson.Default.TaskRecord);
            return record is { Format: CurrentFormat }
                ? record
                : throw new InvalidDataException($"{path} has a format that this version does not support");
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{path} is damaged: {e.Message}", e);
        }
    }

    /// <summary>Reads a standalone task's start record that was flushed, but whose rename was lost in a power failure.</summary>
    public static TaskRecord? LoadUnrenamed(string path)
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
