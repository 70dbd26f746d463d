// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Owns the terminal or pipes for a child process's standard streams. Disposing it closes any handles that have not been taken.
/// </summary>
internal sealed class ExecFiles : IDisposable
{
    private readonly List<SafeFileHandle> _childEnds = [];
    private SafeFileHandle? _input;
    private List<(SafeFileHandle File, LogStream Stream)> _outputs = [];

    private ExecFiles() { }

    /// <summary>The path of the terminal that the child opens as stdin, stdout and stderr, or null when using pipes.</summary>
    public string? TerminalPath { get; private set; }

    /// <summary>Maps descriptors in this process to their numbers in the child. Empty when using a terminal.</summary>
    public IEnumerable<(int From, int To)> Descriptors =>
        _childEnds.Select(static (file, number) => ((int)file.DangerousGetHandle(), number));

    /// <exception cref="IOException">The terminal or the pipes cannot be created.</exception>
    public static ExecFiles Create(TerminalSize? terminal, UserAccount? user)
    {
        var files = new ExecFiles();
        try
        {
            if (terminal is null)
            {
                files.AddPipes(user);
            }
            else
            {
                files.AddTerminal(terminal, user);
            }

            return files;
        }
        catch
        {
            files.Dispose();
            throw;
        }
    }

    /// <summary>Transfers ownership of the stdin write handle to the caller.</summary>
    public SafeFileHandle TakeInput()
    {
        SafeFileHandle taken = _input!;
        _input = null;
        return taken;
    }

    /// <summary>Transfers ownership of the output read handles to the caller. A terminal uses one handle for input and output.</summary>
    public IReadOnlyList<(SafeFileHandle File, LogStream Stream)> TakeOutputs()
    {
        List<(SafeFileHandle, LogStream)> taken = _outputs;
        _outputs = [];
        return taken;
    }

    public void Dispose()
    {
        _childEnds.ForEach(static file => file.Dispose());
        _outputs.ForEach(static output => output.File.Dispose());
        _input?.Dispose();
    }

    private void AddTerminal(TerminalSize size, UserAccount? user)
    {
        (SafeFileHandle master, string path) = LibC.CreateTerminal();
        _input = master;
        _outputs = [(master, LogStream.Stdout)];
        TerminalPath = path;
        if (user is not null && LibC.fchownat(LibC.CurrentDirectory, in LibC.ToCString(path)[0], user.Uid, user.Gid, 0) != 0)
        {
            throw LibC.Failure($"cannot change the terminal's owner to user {user.Name}");
        }

        _ = LibC.SetTerminalSize(master, (ushort)size.Rows, (ushort)size.Columns);
    }

    private void AddPipes(UserAccount? user)
    {
        (SafeFileHandle read, _input) = ProcessWatcher.Pipe();
        _childEnds.Add(read);
        foreach (LogStream stream in new[] { LogStream.Stdout, LogStream.Stderr })
        {
            (SafeFileHandle output, SafeFileHandle write) = ProcessWatcher.Pipe();
            _outputs.Add((output, stream));
            _childEnds.Add(write);
        }

        foreach (SafeFileHandle end in user is null ? [] : _childEnds)
        {
            // Programs may reopen /dev/stdout, which works only if their user owns the pipe.
            _ = LibC.fchown(end, user!.Uid, user.Gid);
        }
    }
}
