// SPDX-License-Identifier: Apache-2.0

// The container's variables are meant for its programs, but libc and the .NET runtime would apply them to the guest before Main runs.
// The linker sends the entry point's call to libc through here, which hides them from both.

int __real___libc_start_main(void *main, int argc, char **argv, void *init, void *fini, void *rtld_fini, void *stack_end);

static char *volatile *container_variables;

char *volatile *get_container_variables(void) { return container_variables; }

// Nothing in libc works yet. That includes the stack protector and memcpy, which "volatile" keeps the compiler from using.
__attribute__((no_stack_protector))
int __wrap___libc_start_main(void *main, int argc, char **argv, void *init, void *fini, void *rtld_fini, void *stack_end)
{
    char *volatile *variables = argv + argc + 1;
    int count = 0;
    while (variables[count])
    {
        count++;
    }

    // This frame lasts as long as the process. The list keeps its length, because libc finds the auxiliary vector at its end.
    char *volatile kept[count + 1];
    for (int i = 0; i < count; i++)
    {
        kept[i] = variables[i];
        variables[i] = "_=";
    }

    kept[count] = 0;
    container_variables = kept;
    return __real___libc_start_main(main, argc, argv, init, fini, rtld_fini, stack_end);
}
