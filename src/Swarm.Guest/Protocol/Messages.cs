// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace Swarm.Guest;

/// <summary>Builds a payload from untagged fields, so new fields must go last.</summary>
internal sealed class Writer
{
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public ReadOnlyMemory<byte> Payload => _bytes.WrittenMemory;

    public Writer Add(long value)
    {
        BinaryPrimitives.WriteInt64LittleEndian(_bytes.GetSpan(sizeof(long)), value);
        _bytes.Advance(sizeof(long));
        return this;
    }

    public Writer Add(bool value) => Add(value ? 1 : 0);

    public Writer Add(TimeSpan value) => Add(value.Ticks);

    public Writer Add(string value) => AddBytes(Encoding.UTF8.GetBytes(value));

    public Writer Add(IReadOnlyList<string> values) => values.Aggregate(Add(values.Count), static (writer, value) => writer.Add(value));

    public Writer AddBytes(ReadOnlySpan<byte> value)
    {
        Add(value.Length)._bytes.Write(value);
        return this;
    }
}

/// <summary>Reads what a <see cref="Writer"/> wrote. Missing fields are zero or empty, and no input can make it throw.</summary>
internal sealed class Reader(ReadOnlyMemory<byte> payload)
{
    private ReadOnlyMemory<byte> _rest = payload;

    public long Number() => BinaryPrimitives.TryReadInt64LittleEndian(Take(sizeof(long)).Span, out long value) ? value : 0;

    public bool Flag() => Number() != 0;

    public TimeSpan Time() => TimeSpan.FromTicks(Math.Clamp(Number(), 0, 365 * TimeSpan.TicksPerDay));

    public ReadOnlyMemory<byte> Bytes() => Take(Number());

    public string Text() => Encoding.UTF8.GetString(Bytes().Span);

    public string[] Texts()
    {
        string[] values = new string[Math.Clamp(Number(), 0, _rest.Length / sizeof(long))];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = Text();
        }

        return values;
    }

    private ReadOnlyMemory<byte> Take(long count)
    {
        ReadOnlyMemory<byte> taken = _rest[..(int)Math.Clamp(count, 0, _rest.Length)];
        _rest = _rest[taken.Length..];
        return taken;
    }
}

/// <summary>What Docker would have applied to the container's own program.</summary>
/// <param name="Command">The main program, or empty if there is none.</param>
/// <param name="BorrowedCapabilities">A bit mask of the capabilities that the container has only for the guest's sake.</param>
/// <param name="HasHome">Whether the image or the spec sets HOME.</param>
/// <param name="EngineFiles">The files that the engine has mounted from its own disk, outside any quota.</param>
/// <param name="Lease">How long the guest outlives its node.</param>
/// <param name="StopSignal">The signal that asks the main program to stop. The guest keeps it for a node that has restarted.</param>
/// <param name="HasProxy">Whether to listen on <see cref="GuestProtocol.ProxyPort"/>.</param>
internal sealed record GuestSettings(
    string[] Command,
    string User,
    string[] Groups,
    string Directory,
    long BorrowedCapabilities,
    bool HasHome,
    string[] EngineFiles,
    TimeSpan Lease,
    long StopSignal,
    bool HasProxy
)
{
    /// <summary>Gets when a resumed container was created, in Unix seconds, or 0 if nothing has run in it yet.</summary>
    public long CreatedAt { get; init; }

    /// <summary>Gets whether the engine limits the size of the root file system.</summary>
    public bool HasQuota { get; init; }

    /// <summary>Gets how long programs have to exit after <c>SIGTERM</c> when the task stops by itself, or zero to kill them.</summary>
    public TimeSpan GracePeriod { get; init; }

    public static GuestSettings Read(Reader r) =>
        new(r.Texts(), r.Text(), r.Texts(), r.Text(), r.Number(), r.Flag(), r.Texts(), r.Time(), r.Number(), r.Flag())
        {
            CreatedAt = r.Number(),
            HasQuota = r.Flag(),
            GracePeriod = r.Time(),
        };

    public Writer Write()
    {
        Writer writer = new Writer().Add(Command).Add(User).Add(Groups).Add(Directory).Add(BorrowedCapabilities).Add(HasHome);
        return writer.Add(EngineFiles).Add(Lease).Add(StopSignal).Add(HasProxy).Add(CreatedAt).Add(HasQuota).Add(GracePeriod);
    }
}

/// <summary>A program to start, unless one with the same ID exists. Empty and zero values select the task's defaults.</summary>
/// <param name="Rows">The terminal's height, or 0 for pipes.</param>
/// <param name="MaxOutputBytes">How much of each stream the node reads. The guest discards the rest.</param>
/// <param name="HasInput">False to close standard input at once.</param>
/// <param name="IsEssential">Whether the task stops when the program exits.</param>
/// <param name="IsTransient">Whether the program is killed when the session ends.</param>
internal sealed record ProgramRequest(
    string Id,
    string[] Command,
    string[] Environment,
    string Directory,
    string User,
    long Rows,
    long Columns,
    TimeSpan Timeout,
    long MaxOutputBytes,
    bool HasInput,
    bool IsEssential,
    bool IsTransient
)
{
    /// <summary>Gets whether writing to files fails, for the program and all that it starts. They can still delete files.</summary>
    public bool IsReadOnly { get; init; }

    public static ProgramRequest Read(Reader r) =>
        new(r.Text(), r.Texts(), r.Texts(), r.Text(), r.Text(), r.Number(), r.Number(), r.Time(), r.Number(), r.Flag(), r.Flag(), r.Flag())
        {
            IsReadOnly = r.Flag(),
        };

    public Writer Write()
    {
        Writer writer = new Writer().Add(Id).Add(Command).Add(Environment).Add(Directory).Add(User).Add(Rows).Add(Columns);
        return writer.Add(Timeout).Add(MaxOutputBytes).Add(HasInput).Add(IsEssential).Add(IsTransient).Add(IsReadOnly);
    }
}

/// <summary>A secret's bytes from an offset on. A large secret takes several requests.</summary>
internal sealed record SecretPart(string Path, long User, long Group, long Mode, long Offset, ReadOnlyMemory<byte> Data)
{
    public static SecretPart Read(Reader r) => new(r.Text(), r.Number(), r.Number(), r.Number(), r.Number(), r.Bytes());

    public Writer Write() => new Writer().Add(Path).Add(User).Add(Group).Add(Mode).Add(Offset).AddBytes(Data.Span);
}

/// <summary>How a program finished.</summary>
/// <param name="Code">The exit code, or 128 plus the signal number.</param>
/// <param name="WasStopped">Whether the program was killed because its task stopped.</param>
internal sealed record ProgramExit(long Code, bool IsOutOfMemory, bool WasStopped, TimeSpan RunTime, TimeSpan CpuTime, long PeakMemoryBytes)
{
    /// <summary>Gets whether the program was started. A task can be stopped before that.</summary>
    public bool WasStarted { get; init; } = true;

    /// <summary>Gets whether the guest killed the program at its timeout.</summary>
    public bool HasTimedOut { get; init; }

    /// <summary>Gets why the guest killed the program to protect the node, or an empty string.</summary>
    public string Eviction { get; init; } = "";

    public static ProgramExit Read(Reader r) =>
        new(Math.Clamp(r.Number(), 0, 255), r.Flag(), r.Flag(), r.Time(), r.Time(), r.Number())
        {
            WasStarted = r.Flag(),
            HasTimedOut = r.Flag(),
            Eviction = r.Text(),
        };

    public Writer Write()
    {
        Writer writer = new Writer().Add(Code).Add(IsOutOfMemory).Add(WasStopped).Add(RunTime).Add(CpuTime).Add(PeakMemoryBytes);
        return writer.Add(WasStarted).Add(HasTimedOut).Add(Eviction);
    }
}

/// <summary>The payload of a <see cref="FrameKind.File"/> frame. If the content was requested, data frames with exactly its length follow.</summary>
/// <param name="ModifiedMs">Milliseconds since 1970, or 0 if unknown.</param>
internal sealed record FileEntry(string Path, EntryKind Kind, long Length, long Mode, long ModifiedMs)
{
    /// <summary>Gets a symbolic link's target, or an empty string.</summary>
    public string LinkTarget { get; init; } = "";

    /// <summary>
    /// Gets where to create an uploaded link. Its <see cref="Path"/> is the root directory, so that a guest that predates links, in a
    /// container that is still in use, skips the entry instead of creating an empty file.
    /// </summary>
    public string LinkPath { get; init; } = "";

    public bool IsUnreadable { get; init; }

    public static FileEntry Read(Reader r) =>
        new(r.Text(), (EntryKind)Math.Clamp(r.Number(), 0, 2), r.Number(), r.Number(), r.Number())
        {
            LinkTarget = r.Text(),
            LinkPath = r.Text(),
            IsUnreadable = r.Flag(),
        };

    public Writer Write() =>
        new Writer().Add(Path).Add((long)Kind).Add(Length).Add(Mode).Add(ModifiedMs).Add(LinkTarget).Add(LinkPath).Add(IsUnreadable);
}

/// <summary>The files of a snapshot. They end at every mount that isn't listed.</summary>
/// <param name="Directory">A volume's mount point, or "/" for a workspace.</param>
/// <param name="Volumes">Mount points below the directory to include.</param>
/// <param name="Excluded">Paths to neither read nor change.</param>
internal sealed record FileSetSpec(string Directory, string[] Volumes, string[] Excluded)
{
    public static FileSetSpec Read(Reader r) => new(r.Text(), r.Texts(), r.Texts());

    public Writer Write() => new Writer().Add(Directory).Add(Volumes).Add(Excluded);
}
