// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Shell completion scripts. They call <c>swarmctl __complete</c>, which prints a tab-separated candidate and description on each line.
/// </summary>
internal static class ShellScripts
{
    /// <summary>The bash script. Falls back to file name completion when there are no candidates.</summary>
    public static readonly string Bash = """
        # Add this line to ~/.bashrc:  source <(swarmctl completion bash)
        _swarmctl() {
            local word
            COMPREPLY=()
            while IFS=$'\t' read -r word _; do
                COMPREPLY+=("$word")
            done < <("${COMP_WORDS[0]}" __complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
            if [ "${#COMPREPLY[@]}" = 1 ] && [[ ${COMPREPLY[0]} == *= ]]; then
                compopt -o nospace
            fi
        }
        complete -o default -F _swarmctl swarmctl
        """.ReplaceLineEndings("\n");

    /// <summary>The zsh script.</summary>
    public static readonly string Zsh = """
        #compdef swarmctl
        # Add this line to ~/.zshrc, after compinit:  source <(swarmctl completion zsh)
        _swarmctl() {
            local -a found
            local word description
            while IFS=$'\t' read -r word description; do
                found+=("${word//:/\\:}:$description")
            done < <("${words[1]}" __complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)
            if (( ${#found} )); then
                _describe 'swarmctl' found
            else
                _files
            fi
        }
        compdef _swarmctl swarmctl
        """.ReplaceLineEndings("\n");

    /// <summary>The fish script.</summary>
    public static readonly string Fish = """
        # Run this command once:  swarmctl completion fish > ~/.config/fish/completions/swarmctl.fish
        function __swarmctl_complete
            set -l words (commandline -opc) (commandline -ct)
            $words[1] __complete -- $words[2..-1] 2>/dev/null
        end
        complete -c swarmctl -f -a '(__swarmctl_complete)'
        """.ReplaceLineEndings("\n");
}
