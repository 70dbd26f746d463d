// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>The terminal or the pipes for the input and output of a program. Closes everything that nobody has taken.</summary>
internal sealed class ExecFiles : IDisposable
{
    private readonly List<SafeFileHandle> _childEnds = [];
    private SafeFileHandle? _input;
    private List<(SafeFileHandle File, LogStream Stream)> _outputs = [];

    private ExecFiles() { }

    /// <summary>The terminal that the program opens as its standard input, output and error output. Null for pipes.</summary>
    public string? TerminalPath { get; private set; }

    /// <summary>The descriptors for the program, and their numbers in the program. Empty for a terminal.</summary>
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

    /// <summary>Returns the end for the input of the program. The caller closes it.</summary>
    public SafeFileHandle TakeInput()
    {
        SafeFileHandle taken = _input!;
        _input = null;
        return taken;
    }

    /// <summary>Returns the ends for the output of the program. A terminal has the same handle as the input. The caller closes them.</summary>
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
            throw LibC.Failure($"cannot give the terminal to user {user.Name}");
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
            // Programs may open /dev/stdout again. This works only if the pipe belongs to their user.
            _ = LibC.fchown(end, user!.Uid, user.Gid);
        }
    }
}
