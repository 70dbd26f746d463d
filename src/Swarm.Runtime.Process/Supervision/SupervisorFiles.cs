// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Opens the descriptors that a supervisor inherits, and closes the agent's copies when disposed.</summary>
internal sealed class SupervisorFiles(TaskDirectory directory, UserAccount? user) : IDisposable
{
    private const string NullDevice = "/dev/null";

    private readonly List<(SafeFileHandle File, int Number)> _files = [];

    public IReadOnlyList<(int From, int To)> Descriptors => [.. _files.Select(static f => ((int)f.File.DangerousGetHandle(), f.Number))];

    public void Add(int number, SafeFileHandle file) => _files.Add((file, number));

    /// <summary>Adds the streams of a program whose output only goes to the log.</summary>
    public void AddLogged(bool keepInputOpen)
    {
        const int append = Linux.O_RDWR | Linux.O_CREAT | Linux.O_APPEND;
        AddOwned(1, LibC.Open(directory.RawStdout, append, LibC.OwnerOnly));
        AddOwned(2, LibC.Open(directory.RawStderr, append, LibC.OwnerOnly));
        Add(SupervisorScript.EventsDescriptor, LibC.Open(NullDevice, Linux.O_WRONLY));
        if (keepInputOpen)
        {
            (SafeFileHandle read, SafeFileHandle write) = ProcessWatcher.Pipe();
            AddOwned(SupervisorScript.InputDescriptor, read);
            Add(SupervisorScript.InputWriterDescriptor, write);
        }
        else
        {
            AddInput();
        }
    }

    /// <summary>Adds the streams of a <see cref="CapturedProgram"/>.</summary>
    public void AddCaptured()
    {
        AddOutput(1, directory.RawStdout);
        AddOutput(2, directory.RawStderr);
        Add(SupervisorScript.EventsDescriptor, CreatePipe(directory.Events));
        AddInput();

        void AddOutput(int number, string path)
        {
            LibC.Open(path, Linux.O_WRONLY | Linux.O_CREAT, LibC.OwnerOnly).Dispose();
            AddOwned(number, CreatePipe(TaskDirectory.PipeOf(path)));
        }
    }

    public void Dispose() => _files.ForEach(static entry => entry.File.Dispose());

    // Open read-write so that the writer also counts as a reader and gets no SIGPIPE while the agent is down.
    private static SafeFileHandle CreatePipe(string path)
    {
        File.Delete(path);
        return LibC.mkfifo(path, LibC.OwnerOnly) == 0 ? LibC.Open(path, Linux.O_RDWR) : throw LibC.Failure($"cannot create {path}");
    }

    private void AddInput()
    {
        if (File.Exists(directory.Input))
        {
            AddOwned(SupervisorScript.InputDescriptor, LibC.Open(directory.Input, Linux.O_RDONLY));
        }
        else
        {
            Add(SupervisorScript.InputDescriptor, LibC.Open(NullDevice, Linux.O_RDONLY));
        }
    }

    // A program can reopen /dev/stdin or /dev/stdout only if the file belongs to its user.
    private void AddOwned(int number, SafeFileHandle file)
    {
        Add(number, file);
        if (user is not null)
        {
            _ = LibC.fchown(file, user.Uid, user.Gid);
        }
    }
}
